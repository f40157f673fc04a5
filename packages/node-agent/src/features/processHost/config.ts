/** The keys `replicas.host` and `replicas.profiles`. */
import { isIP } from "node:net"

import { Schema } from "effect"

import {
  durationBetween,
  FilePath,
  issueAt,
  listOf,
  matching,
  optional,
  required,
  section,
  Switch,
  withDefault
} from "../../config/configValues.ts"
import type { ConfigWith } from "../../config/runtimeConfig.ts"
import { enginesOf } from "../../config/sections/backendSchema.ts"
import type { Engines } from "../../engines/Engines.ts"
import { flagProblem } from "./core/flags.ts"
import { portPairs } from "./core/ports.ts"

const portsText = "a range of at least two ports from 1024 to 65535, such as 20000-29999"

const Ports = matching(/^\d{4,5}-\d{4,5}$/, portsText).check(
  Schema.makeFilter((range: string) => (portPairs(range).length > 0 ? undefined : `expected ${portsText}`))
)

const Address = Schema.String.check(
  Schema.makeFilter((host: string) =>
    (isIP(host) !== 0 || /^[a-z\d][a-z\d.-]*$/i.test(host)) && !/^[0.:]+$/.test(host)
      ? undefined
      : "expected an IP address or a host name without a port, such as 10.0.0.5"
  )
)

const Listen = Schema.String.check(
  Schema.makeFilter((host: string) =>
    isIP(host) === 0 ? "expected an IP address without a port, such as 0.0.0.0" : undefined
  )
)

const Program = matching(/^(\/[^\0]+|[^\s/\0]+)$/, "an absolute path, or the name of a program on PATH")

const host = section({
  directory: required(FilePath, "Directory for the data and logs of this node's replicas."),
  ports: withDefault(
    Ports,
    "20000-29999",
    "The ports for replicas, two for each, and for groups, one for each. Default: `20000-29999`."
  ),
  address: optional(
    Address,
    "IP address or host name at which clients and other replicas reach this node's replicas. Default: the one at which other agents reach this agent."
  ),
  listen: optional(
    Listen,
    "IP address on which replicas listen. Default: `address`, or `0.0.0.0` if that is a host name. Groups' ports take `::` if the name has only IPv6 addresses."
  ),
  createAccount: optional(
    Switch,
    "Adds `backend.username` with the role `root` to each new group of etcd. Default: `false`."
  ),
  keepRemoved: withDefault(
    durationBetween("0s", "365d"),
    "24h",
    "How long the data of a removed replica stays on disk. Default: `24h`."
  )
})

const commandText = 'a program and its arguments, such as [rclone, copy, "{file}", "remote:backups"]'

const Backup = section({
  every: withDefault(durationBetween("1s", "365d"), "12h", "How often each voter is backed up. Default: `12h`."),
  keep: withDefault(durationBetween("1s", "3650d"), "3d", "How long a backup stays on its node. Default: `3d`."),
  directory: required(FilePath, "Directory for this node's backups."),
  command: optional(
    listOf(matching(/^[^\0]*$/, 'text; put "{file}" and numbers in quotes'), 200)
      .check(Schema.makeFilter(([program]) => (Schema.is(Program)(program) ? undefined : `expected ${commandText}`)))
      .annotate({ mayHoldSecrets: true }),
    "Copies a backup off the machine, without a shell. `{file}` stands for its path; `{name}`, `{group}` and `{id}` work too."
  )
})
export type BackupKeys = typeof Backup.Type

const Profile = section({
  program: optional(Program, "The engine's server program. Default: its usual name, on PATH."),
  flags: withDefault(
    listOf(matching(/^[^\0]*$/, "a flag such as --name=value"), 200).annotate({ mayHoldSecrets: true }),
    [],
    "Its flags, each as one word. `{group}` and `{id}` stand for the group's name and id."
  ),
  restoreProgram: optional(
    Program,
    "The program that restores a backup, if the engine has one. Default: its usual name, beside `program` or on PATH."
  ),
  skipVersionCheck: optional(
    Switch,
    "Starts `program` even if its version does not fit a replica or its group. Default: `false`."
  ),
  acceptPowerCutLoss: optional(
    Switch,
    "Allows groups on a node where a power cut can lose their acknowledged writes. Default: `false`."
  ),
  requireLeader: optional(
    Schema.Literal(true).annotate({ message: "can no longer be switched off; remove it" }),
    "Has no effect: a replica without a leader always closes its port. Files that `init` wrote in 1.8 have it."
  ),
  confine: optional(
    Switch,
    "Shows each replica only its own directory, its program, the system's libraries and the files that its flags name. It needs bubblewrap. Default: `false`."
  ),
  confinePaths: optional(
    listOf(matching(/^\/[^\0]*$/, "an absolute path"), 50),
    "Further files and directories that a confined replica may read and write. `{group}` and `{id}` work too."
  ),
  backup: optional(Backup, "Backs up the profile's groups. Default: no backups."),
  defragment: optional(
    Switch,
    "Defragments the profile's replicas of etcd when that frees enough space. Default: `false`."
  )
})
export type Profile = typeof Profile.Type

export const hostSections = {
  replicas: {
    host: optional(host, "Runs replicas as processes on this node."),
    profiles: optional(
      Schema.Record(Schema.String, Profile),
      "How replicas are run, by the name of the profile: `program`, `flags`, `restoreProgram`, `skipVersionCheck`, `acceptPowerCutLoss`, `confine`, `confinePaths`, `backup` and `defragment`. Default: one profile, `default`, without flags."
    )
  }
}

export type HostConfig = ConfigWith<typeof hostSections>

export type HostKeys = typeof host.Type

export const profilesOf = ({ replicas }: HostConfig): ReadonlyMap<string, Profile> =>
  new Map(Object.entries(replicas.profiles ?? { default: { flags: [] } }))

export const hostProblems = (config: HostConfig, kinds: Engines["Service"]) => {
  if (config.replicas.host === undefined)
    return [issueAt(["replicas", "host"], "is required, with the directory for this node's replicas")]
  const [only] = enginesOf(config)
  const kind = only && kinds[only.engine.kind]
  // The feature `replicas` reports an engine that is missing, or whose members cannot change.
  if (only === undefined || kind?.members === undefined) return []
  const { hosting } = kind
  if (hosting === undefined) return [issueAt([...only.path, "kind"], `replicas.host cannot run ${only.engine.kind}`)]
  if (config.replicas.host.createAccount === true && !("username" in only.engine))
    return [issueAt(["replicas", "host", "createAccount"], "needs backend.username and backend.password_file")]
  return [...profilesOf(config)].flatMap(([name, { flags }]) => {
    const path = ["replicas", "profiles", name]
    if (!/^[A-Za-z\d][\w.-]{0,62}$/.test(name))
      return [issueAt(path, "expected a name of 1 to 63 letters, digits and ._-")]
    return flags.flatMap((flag, index) => {
      const problem = flagProblem(flag, hosting.ownFlags)
      return problem === undefined ? [] : [issueAt([...path, "flags", index], problem)]
    })
  })
}
