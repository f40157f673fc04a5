/** The settings of our connections to PostgreSQL: those of a URL, or those of the application's pool. */
import { checkServerIdentity } from "node:tls"

import { Duration, Predicate, Redacted } from "effect"
import type { ClientConfig, PoolConfig } from "pg"

import type { EngineTls } from "../../engines/optionFields.ts"
import type { Pg } from "./loadPg.ts"
import type { PgPool } from "./postgresPool.ts"

/** Where to connect, and how long a statement may take. */
export interface PostgresTarget {
  /** A URL, or the pool whose settings to use. */
  readonly server: Redacted.Redacted | PgPool
  readonly tls?: EngineTls | undefined
  readonly timeout: Duration.Duration
}

/** What a pool of `pg` makes its connections from. */
interface PoolParts {
  readonly options: PoolConfig
  readonly Client?: Pg["Client"]
}

/** The `config` of a pool of our own, and the `passwords` that its latest connections have used. */
export const connectionsTo = (pg: Pg, { server, timeout, tls }: PostgresTarget) => {
  const { Client = pg.Client, options }: PoolParts = Redacted.isRedacted(server)
    ? { options: { connectionString: Redacted.value(server), ...(tls && { ssl: sslOf(tls) }) } }
    : server
  let latest: ReadonlyArray<InstanceType<Pg["Client"]>> = []
  const config: PoolConfig = {
    ...options,
    min: 0,
    idleTimeoutMillis: 10_000,
    // A pool may allow more, for a slow password function. The call then times out, but a later one finds the connection open.
    connectionTimeoutMillis: Math.max(Duration.toMillis(timeout), options.connectionTimeoutMillis ?? 0),
    Client: class extends Client {
      constructor() {
        const mustBind = /[?&]channel_binding=require(&|$)/.test(options.connectionString ?? "")
        super({ ...settingsOf(options), ...(mustBind && { enableChannelBinding: true }) })
        if (mustBind) requireChannelBinding(this)
        latest = [this, ...latest.slice(0, 3)]
      }
    }
  }
  // A client replaces a password function with its result.
  const passwords = (): ReadonlyArray<string> =>
    latest.flatMap(({ password }) => (typeof password === "string" ? password : []))
  return { config, passwords }
}

/** `pg` at most prefers channel binding. This ends a connection that authenticates in any other way, as libpq does. */
const requireChannelBinding = (client: InstanceType<Pg["Client"]>): void => {
  const { connection } = client
  let isBound = false
  const refuse = () =>
    connection.stream.destroy(
      new Error(
        "the URL has channel_binding=require, which needs TLS, a password in SCRAM-SHA-256, and pg 8.14 or later"
      )
    )
  connection
    .on("authenticationCleartextPassword", refuse)
    .on("authenticationMD5Password", refuse)
    .on("authenticationSASLContinue", () => {
      const session: unknown = Reflect.get(client, "saslSession")
      if (!Predicate.hasProperty(session, "mechanism") || session.mechanism !== "SCRAM-SHA-256-PLUS") refuse()
    })
    .on("authenticationSASLFinal", () => (isBound = true))
    .on("authenticationOk", () => isBound || refuse())
}

/** Read for each connection: applications rotate a password by changing the options of their pool. */
const settingsOf = (options: PoolConfig): ClientConfig => ({
  // `ssl` stays the same object, because a spread would lose its hidden `key`, as it loses `password`.
  ...options,
  password: options.password,
  application_name: "coterie-lease",
  keepAlive: true
})

/** `pg` puts the host in the place of `servername`, so the name to expect is checked here. */
const sslOf = ({ key, servername, ...tls }: EngineTls): Exclude<PoolConfig["ssl"], undefined> => ({
  ...tls,
  ...(key === undefined ? {} : { key: Redacted.value(key) }),
  ...(servername === undefined
    ? {}
    : { checkServerIdentity: (_, certificate) => checkServerIdentity(servername, certificate) })
})
