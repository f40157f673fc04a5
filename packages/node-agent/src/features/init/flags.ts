import { Argument, type Command, Flag } from "effect/cli"

import { onOff } from "../../cli/onOff.ts"
import { identifier } from "../../config/configValues.ts"
import { addressFlags, textFlag } from "../../direct/contact/flags.ts"

const folder = Flag.String("folder").pipe(
  Flag.withMetavar("DIRECTORY"),
  Flag.withDescription("Where to write the files (default: the current directory)"),
  Flag.withDefault(".")
)

/** The flags of `coterie init`. */
export const initFlags = {
  folder,
  allowsReplace: onOff("allow-replace", "Let the agents change the engine's members, as replace and decommission do"),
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
  ),
  platform: textFlag(
    "platform",
    "ENGINE",
    "Write the files for a new platform, whose agents run the replicas of etcd or rqlite; --tls-ca, --tls-cert and --tls-key then name files on its machines"
  ),
  nodes: Flag.String("node").pipe(
    Flag.withMetavar("ID=HOST"),
    Flag.withDescription("With --platform: a machine; repeat it for each, at least three times"),
    Flag.atLeast(0)
  ),
  tls: onOff("tls", "With --platform: create a CA and certificates, and one directory for each machine (the default)"),
  plaintext: onOff(
    "plaintext",
    "With --platform: use no TLS, so that anyone on the network can read and write the groups"
  ),
  confine: onOff(
    "confine",
    "With --platform etcd: show each replica only its own files, as is always done for rqlite; needs bubblewrap"
  ),
  program: textFlag("program", "PATH", "With --platform: the engine's program (default: its usual name, on PATH)"),
  replicaDirectory: textFlag(
    "replica-directory",
    "DIRECTORY",
    "With --platform: where replicas keep their data (default /var/lib/coterie/replicas)"
  ),
  replicaPorts: textFlag("replica-ports", "RANGE", "With --platform: the ports for replicas (default 20000-29999)"),
  authFile: textFlag(
    "auth-file",
    "PATH",
    "With --platform rqlite: write a file of users with the accounts of the agents and a client; PATH is its place on the machines"
  ),
  ...addressFlags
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
  like: textFlag("like", "FILE", "Copy this file of another agent, with the new id and addresses; needs --host"),
  host: textFlag("host", "HOST", "With --like: the new machine's IP address or host name"),
  tls: onOff("tls", "With --like: write a directory for the machine, with a certificate from the CA in --folder"),
  isVoter: onOff("voter", "With --like: give the agent a vote, although the file names its election.voters"),
  folder
}

/** What `coterie join` is given. */
export type JoinFlags = Command.Command.Config.Infer<typeof joinFlags>
