/** The flags of `check`, `init` and `join`, and those that other commands share with `check`. */
import { Option } from "effect"
import { Argument, type Command, Flag } from "effect/cli"

import { acceptUnchecked, verbose, watch } from "../../cli/runCommand.ts"
import { identifier } from "../../config/configValues.ts"

const text = (name: string, metavar: string, description: string) =>
  Flag.String(name).pipe(Flag.withMetavar(metavar), Flag.withDescription(description), Flag.optional)

/** Its alias is the name that etcdctl, valkey-cli and curl have for it. */
const tlsFile = (name: string, alias: string, description: string) =>
  text(name, "FILE", description).pipe(Flag.withAlias(alias))

const urls = Argument.String("address").pipe(
  Argument.withDescription(
    "HOST:PORT or URL of any member of rqlite, etcd, NATS, Valkey or Redis, or a Unix socket of the last two; give several in case one is down"
  ),
  Argument.atLeast(0)
)

/** How to log in at an engine. They are named after the keys of `backend`. */
const loginFlags = {
  username: text("username", "NAME", "User name for the engine"),
  passwordFile: text(
    "password-file",
    "FILE",
    "File with the password, or with a NATS token if you give no user name"
  ),
  credentialsFile: text("credentials-file", "FILE", "NATS: .creds file, with a JWT and its key"),
  systemUsername: text(
    "system-username",
    "NAME",
    "User name for the system account of NATS, or for the Sentinels"
  ),
  systemPasswordFile: text("system-password-file", "FILE", "File with the password of --system-username"),
  systemCredentialsFile: text("system-credentials-file", "FILE", "NATS: .creds file of the system account"),
  tlsCa: tlsFile("tls-ca", "cacert", "PEM file of the authority that signed the engine's certificate"),
  tlsCert: tlsFile("tls-cert", "cert", "PEM file of the client certificate"),
  tlsKey: tlsFile("tls-key", "key", "PEM file of the client certificate's key")
}

/** How to log in at an engine. */
export type LoginFlags = Command.Command.Config.Infer<typeof loginFlags>

const config = text(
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
  config,
  ...loginFlags
}

/** Where the engine is, and how to log in. */
export type EngineFlags = Command.Command.Config.Infer<typeof engineFlags>

/** Whether any of them is given. A login alone must not be ignored. */
export const wantsEngine = ({ addresses, ...login }: EngineFlags): boolean =>
  addresses.length > 0 || Object.values(login).some(Option.isSome)

/** The flags of `coterie check`. */
export const checkFlags = {
  urls,
  config,
  ...loginFlags,
  without: Flag.String("without").pipe(
    Flag.withMetavar("NODE"),
    Flag.withDescription(
      "Say whether this member, host or zone may stop now: exit code 0 for yes, 4 for no; may be repeated"
    ),
    Flag.atLeast(0)
  ),
  acceptsUnchecked: acceptUnchecked,
  expect: Flag.Int("expect").pipe(
    Flag.withMetavar("N"),
    Flag.withDescription("Report a problem if fewer members answer"),
    Flag.filter(
      (count) => count >= 1,
      (count) => `expected 1 or more, got ${count}`
    ),
    Flag.optional
  ),
  ignore: Flag.String("ignore").pipe(
    Flag.withMetavar("CODE"),
    Flag.withDescription("Mute the findings with this code; may be repeated"),
    Flag.atLeast(0)
  ),
  verbose,
  watch,
  format: Flag.Literals("format", ["nagios", "prometheus"]).pipe(
    Flag.withDescription(
      "Print the result for a monitoring system; nagios also uses the exit codes of Nagios"
    ),
    Flag.optional
  ),
  save: text("save", "FILE", "Also record the members' answers in this file, without passwords or data"),
  from: text("from", "FILE", "Diagnose a file that --save wrote, without using the network")
}

/** What `coterie check` is given. */
export type CheckFlags = Command.Command.Config.Infer<typeof checkFlags>

const folder = Flag.String("folder").pipe(
  Flag.withMetavar("FOLDER"),
  Flag.withDescription("Where to write the files (default: the current folder)"),
  Flag.withDefault(".")
)

/** The flags of `coterie init`. */
export const initFlags = {
  urls,
  ...loginFlags,
  folder,
  allowsReplace: Flag.Boolean("allow-replace").pipe(
    Flag.withDescription("Let the agents change the engine's members, as replace and decommission do"),
    Flag.withDefault(false),
    Flag.withoutNegation
  ),
  cluster: Flag.String("cluster").pipe(
    Flag.withMetavar("NAME"),
    Flag.withDescription("Name of the agents' cluster (default: the kind of engine)"),
    Flag.withSchema(identifier(64)),
    Flag.optional
  ),
  port: Flag.Int("port").pipe(
    Flag.withDescription(
      "Port of the agents' API (default 7480). The next port is for peers, and each further agent on a host adds 10 to both"
    ),
    Flag.withDefault(7480),
    Flag.filter(
      (port) => port >= 1 && port <= 64_000,
      (port) => `expected 1 to 64000, got ${port}`
    )
  )
}

/** What `coterie init` is given. */
export type InitFlags = Command.Command.Config.Infer<typeof initFlags>

/** The flags of `coterie join`. */
export const joinFlags = {
  id: Argument.String("id").pipe(Argument.withDescription("Id of the new agent")),
  settings: Argument.String("key=value").pipe(
    Argument.withDescription("Keys of its configuration, such as cluster=prod"),
    Argument.atLeast(0)
  ),
  peers: Flag.String("peer").pipe(
    Flag.withMetavar("ID=ADDRESS"),
    Flag.withDescription("An agent of the cluster, or the new one; repeat it for each"),
    Flag.atLeast(0)
  ),
  folder
}

/** What `coterie join` is given. */
export type JoinFlags = Command.Command.Config.Infer<typeof joinFlags>
