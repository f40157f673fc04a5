/** The accounts of a NATS deployment: in each server's file, or signed by an operator. */
import { credsAuthenticator, type NodeConnectionOptions, nkeys } from "@nats-io/transport-node"

import type { Login } from "../Deployment.ts"
import { password, type Site } from "../Site.ts"

/** The accounts of the writers, of the system, and of another team. */
export type Account = "APP" | "SYS" | "OTHER"

/** Who may log in. */
export interface Accounts {
  /** The keys of a server's file. */
  readonly configuration: (lacksOther: boolean) => object
  readonly login: Login
  readonly systemLogin: Login
  readonly judge: (account: Account) => NodeConnectionOptions
}

type KeyPair = ReturnType<typeof nkeys.createUser>

const manualSubjects = [
  ...["INFO", "STREAM.LIST", "STREAM.NAMES", "STREAM.INFO.*", "STREAM.LEADER.STEPDOWN.*"].map(
    (end) => `$JS.API.${end}`
  ),
  ...["LIST.*", "NAMES.*", "INFO.*.*", "LEADER.STEPDOWN.*.*"].map((end) => `$JS.API.CONSUMER.${end}`),
  "$SYS.REQ.ACCOUNT.PING.STATZ",
  "$SYS.REQ.ACCOUNT.PING.CONNZ",
  "$SYS.REQ.USER.INFO"
]
const systemSubjects = ["JSZ", "VARZ", "HEALTHZ"].map((end) => `$SYS.REQ.SERVER.PING.${end}`)

const inFiles = (site: Site): Accounts => {
  const granted = site.granted([...manualSubjects, ...systemSubjects])
  const isRestricted = site.has("manual-permissions", "permission-withheld")
  const hasLogin = isRestricted || site.has("administrator")
  const permissions = {
    subscribe: ["_INBOX.>"],
    publish: manualSubjects.filter((one) => granted.includes(one))
  }
  const deny = systemSubjects.filter((one) => !granted.includes(one))
  const password_file = site.write("password", password)
  return {
    configuration: (lacksOther) => ({
      accounts: {
        APP: {
          jetstream: "enabled",
          users: [
            { user: "APP", password },
            { user: "coterie", password, ...(isRestricted && { permissions }) }
          ]
        },
        SYS: {
          users: [
            { user: "SYS", password },
            { user: "system", password, ...(deny.length > 0 && { permissions: { publish: { deny } } }) }
          ]
        },
        ...(!lacksOther && { OTHER: { jetstream: "enabled", users: [{ user: "OTHER", password }] } })
      },
      system_account: "SYS",
      ...(!hasLogin && { no_auth_user: "APP" })
    }),
    login: hasLogin ? { username: "coterie", password_file } : {},
    systemLogin: { username: "system", password_file },
    judge: (user) => ({ user, pass: password })
  }
}

const encoded = (json: object) => Buffer.from(JSON.stringify(json)).toString("base64url")

const jwtOf = (subject: KeyPair, issuer: KeyPair, name: string, nats: object): string => {
  const claims = {
    name,
    sub: subject.getPublicKey(),
    iss: issuer.getPublicKey(),
    iat: 1,
    nats: { version: 2, ...nats }
  }
  const signed = `${encoded({ typ: "JWT", alg: "ed25519-nkey" })}.${encoded(claims)}`
  return `${signed}.${Buffer.from(issuer.sign(Buffer.from(signed))).toString("base64url")}`
}

const unlimited = (names: string) => Object.fromEntries(names.split(" ").map((name) => [name, -1]))
const block = (title: string, text: string) => `-----BEGIN ${title}-----\n${text}\n------END ${title}------\n`

const underOperator = (site: Site): Accounts => {
  const operator = nkeys.createOperator()
  const accountOf = (name: Account, storage: object) => {
    const account = nkeys.createAccount()
    const user = nkeys.createUser()
    const limits = {
      ...unlimited("subs data payload imports exports conn leaf"),
      wildcards: true,
      ...storage
    }
    const credentials =
      block("NATS USER JWT", jwtOf(user, account, name, { type: "user", ...unlimited("subs data payload") })) +
      block("USER NKEY SEED", Buffer.from(user.getSeed()).toString())
    const login = { credentials_file: site.write(`${name}.creds`, credentials) }
    return {
      key: account.getPublicKey(),
      jwt: jwtOf(account, operator, name, { type: "account", limits }),
      credentials,
      login
    }
  }
  const app = accountOf("APP", unlimited("mem_storage disk_storage streams consumer"))
  const system = accountOf("SYS", {})
  return {
    configuration: () => ({
      operator: jwtOf(operator, operator, "trial", { type: "operator" }),
      system_account: system.key,
      resolver: "MEMORY",
      resolver_preload: { [app.key]: app.jwt, [system.key]: system.jwt }
    }),
    login: app.login,
    systemLogin: system.login,
    judge: (account) => ({
      authenticator: credsAuthenticator(Buffer.from((account === "SYS" ? system : app).credentials))
    })
  }
}

/** Writes Coterie's credentials into files. */
export const accountsAt = (site: Site): Accounts => (site.has("operator-mode") ? underOperator(site) : inFiles(site))
