/** The flags by which a command reaches an engine without an agent. */
import { Option } from "effect"
import { Argument, type Command, Flag } from "effect/cli"

import { onOff } from "../../cli/onOff.ts"

/** An optional flag that takes a string. */
export const textFlag = (name: string, metavar: string, description: string) =>
  Flag.String(name).pipe(Flag.withMetavar(metavar), Flag.withDescription(description), Flag.optional)

/** Its alias is the name that etcdctl, valkey-cli and curl have for it. */
const tlsFile = (name: string, alias: string, description: string) =>
  textFlag(name, "FILE", description).pipe(Flag.withAlias(alias))

const urls = Argument.String("address").pipe(
  Argument.withDescription(
    "HOST:PORT or URL of any member of rqlite, etcd, NATS, Valkey or Redis; give several in case one is down (env ETCDCTL_ENDPOINTS, NATS_URL)"
  ),
  Argument.atLeast(0)
)

/** How to log in at an engine. They are named after the keys of `backend`. */
const loginFlags = {
  username: textFlag("username", "NAME", "User name for the engine"),
  passwordFile: textFlag(
    "password-file",
    "FILE",
    "File with the password, or with a NATS token if you give no user name"
  ),
  credentialsFile: textFlag("credentials-file", "FILE", "NATS: .creds file, with a JWT and its key"),
  systemUsername: textFlag("system-username", "NAME", "User name for the system account of NATS, or for the Sentinels"),
  systemPasswordFile: textFlag("system-password-file", "FILE", "File with the password of --system-username"),
  systemCredentialsFile: textFlag("system-credentials-file", "FILE", "NATS: .creds file of the system account"),
  tlsCa: tlsFile("tls-ca", "cacert", "PEM file of the CA that signed the engine's certificate"),
  tlsCert: tlsFile("tls-cert", "cert", "PEM file of the client certificate"),
  tlsKey: tlsFile("tls-key", "key", "PEM file of the client certificate's key")
}

/** How to log in at an engine. */
export type LoginFlags = Command.Command.Config.Infer<typeof loginFlags>

const config = textFlag(
  "config",
  "FILE",
  "Take the address, credentials and TLS settings from an agent's configuration; flags override them"
).pipe(Flag.withAlias("c"))

/** Its aliases are the names that the engines' own tools have for it. */
const engine = (description: string) =>
  Flag.String("engine").pipe(
    Flag.withAlias("endpoints"),
    Flag.withAlias("server"),
    Flag.withAlias("url"),
    Flag.withAlias("address"),
    Flag.withMetavar("ADDRESS"),
    Flag.withDescription(description),
    Flag.atLeast(0)
  )

/** The flags of a command that never asks an agent. */
export const addressFlags = {
  urls,
  addresses: engine("The same as ADDRESS"),
  /** Takes the place of the common flag, which names an agent: people mean the engine by it too. */
  endpoint: Flag.String("endpoint").pipe(Flag.withHidden, Flag.atLeast(0)),
  config,
  ...loginFlags
}

/** Where the engine is, and how to log in. */
export type AddressFlags = Command.Command.Config.Infer<typeof addressFlags>

/**
 * The flags by which a command asks the engine instead of an agent. Its arguments name nodes, and an address can name a
 * node too.
 */
export const engineFlags = {
  addresses: engine("Connect to this member of the engine instead of an agent; may be repeated"),
  noAgent: onOff("no-agent", "Like --engine, with the address from -c FILE, ETCDCTL_ENDPOINTS or NATS_URL"),
  config,
  ...loginFlags
}

/** Where the engine is, and how to log in. */
export type EngineFlags = Command.Command.Config.Infer<typeof engineFlags>

/**
 * Whether any of them is given: credentials alone must not be ignored. A variable does not count, because agents may be
 * running on other machines.
 */
export const wantsEngine = ({ addresses, noAgent, ...login }: EngineFlags): boolean =>
  addresses.length > 0 || noAgent || Object.values(login).some(Option.isSome)
