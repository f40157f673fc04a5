/** The flags by which a command reaches an engine without an agent. */
import { Option } from "effect"
import { Argument, type Command, Flag } from "effect/cli"

/** An optional flag that takes a string. */
export const textFlag = (name: string, metavar: string, description: string) =>
  Flag.String(name).pipe(Flag.withMetavar(metavar), Flag.withDescription(description), Flag.optional)

/** Its alias is the name that etcdctl, valkey-cli and curl have for it. */
const tlsFile = (name: string, alias: string, description: string) =>
  textFlag(name, "FILE", description).pipe(Flag.withAlias(alias))

/** The addresses of members, as positional arguments. */
export const urls = Argument.String("address").pipe(
  Argument.withDescription(
    "HOST:PORT or URL of any member of rqlite, etcd, NATS, Valkey or Redis, or a Unix socket of the last two; give several in case one is down"
  ),
  Argument.atLeast(0)
)

/** How to log in at an engine. They are named after the keys of `backend`. */
export const loginFlags = {
  username: textFlag("username", "NAME", "User name for the engine"),
  passwordFile: textFlag(
    "password-file",
    "FILE",
    "File with the password, or with a NATS token if you give no user name"
  ),
  credentialsFile: textFlag("credentials-file", "FILE", "NATS: .creds file, with a JWT and its key"),
  systemUsername: textFlag(
    "system-username",
    "NAME",
    "User name for the system account of NATS, or for the Sentinels"
  ),
  systemPasswordFile: textFlag("system-password-file", "FILE", "File with the password of --system-username"),
  systemCredentialsFile: textFlag(
    "system-credentials-file",
    "FILE",
    "NATS: .creds file of the system account"
  ),
  tlsCa: tlsFile("tls-ca", "cacert", "PEM file of the authority that signed the engine's certificate"),
  tlsCert: tlsFile("tls-cert", "cert", "PEM file of the client certificate"),
  tlsKey: tlsFile("tls-key", "key", "PEM file of the client certificate's key")
}

/** How to log in at an engine. */
export type LoginFlags = Command.Command.Config.Infer<typeof loginFlags>

/** `-c FILE` */
export const configFlag = textFlag(
  "config",
  "FILE",
  "Take the address, login and TLS settings from an agent's configuration; flags override them"
).pipe(Flag.withAlias("c"))

/** The flags by which a command asks the engine itself, as `check` does, instead of an agent. */
export const engineFlags = {
  addresses: Flag.String("engine").pipe(
    Flag.withMetavar("ADDRESS"),
    Flag.withDescription("Connect to this member of the engine instead of an agent; may be repeated"),
    Flag.atLeast(0)
  ),
  config: configFlag,
  ...loginFlags
}

/** Where the engine is, and how to log in. */
export type EngineFlags = Command.Command.Config.Infer<typeof engineFlags>

/** Whether any of them is given. A login alone must not be ignored. */
export const wantsEngine = ({ addresses, ...login }: EngineFlags): boolean =>
  addresses.length > 0 || Object.values(login).some(Option.isSome)
