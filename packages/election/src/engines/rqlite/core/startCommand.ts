/** The command line for a new node. It copies those flags of a running node that the new one needs to join and serve. */
import { listed } from "../../diagnosis/core/names.ts"
import type { Newcomer } from "../../members/core/MembersReading.ts"
import { copyOfFlags, flagsIn } from "../../raft/core/flagsIn.ts"
import type { StatusReading } from "../replies.ts"

const fileFlags = {
  auth: "value",
  "extensions-path": "value",
  "http-ca-cert": "value",
  "http-cert": "value",
  "http-key": "value",
  "node-ca-cert": "value",
  "node-cert": "value",
  "node-key": "value"
} as const

/** The flags that may be printed, and that every version accepts. */
export const basicFlags = {
  ...fileFlags,
  fk: "switch",
  "http-verify-client": "switch",
  "join-as": "value",
  "node-no-verify": "switch",
  "node-verify-client": "switch",
  "node-verify-server-name": "value"
} as const

/** The command, and what the operator must know about it. */
export const startCommand = (
  seeds: ReadonlyArray<string>,
  newcomer: Newcomer,
  cmdline: ReadonlyArray<string>,
  role: "learner" | "voter" = "voter"
) => {
  const files = new Set(Object.values(flagsIn(cmdline, fileFlags)))
  const flags = flagsIn(cmdline, basicFlags)
  return {
    command: [
      "rqlited",
      `-node-id=${newcomer.name}`,
      `-http-addr=${newcomer.clientAddress}`,
      `-raft-addr=${newcomer.peerAddress}`,
      `-join=${seeds.join(",")}`,
      ...(role === "learner" ? ["-raft-non-voter"] : []),
      ...copyOfFlags(cmdline, basicFlags).map((flag) => `-${flag}`),
      `${newcomer.name}.rqlite`
    ],
    notes: [
      "The data directory must be empty, and the major version that of the other nodes.",
      ...(files.size === 0 ? [] : [`It needs ${listed([...files])}; certificates must name its own address.`]),
      ...("auth" in flags && !("join-as" in flags) ? ["Add -join-as and a user with the permission join."] : [])
    ]
  }
}

/** For nodes that show no command line. Their status has some flags with their values, and only hints at others. */
export const startCommandByStatus = (
  seeds: ReadonlyArray<string>,
  newcomer: Newcomer,
  { health, shownFlags }: Pick<StatusReading, "health" | "shownFlags">,
  role?: "learner" | "voter"
) => {
  const { command, notes } = startCommand(seeds, newcomer, shownFlags, role)
  const missing = [
    ...(health.flags?.["auth"] === "unset" ? [] : ["-auth", "-join-as"]),
    ...(health.hasPeerTls ? ["TLS between nodes"] : []),
    ...((health.database?.extensions.length ?? 0) > 0 ? ["-extensions-path"] : []),
    ...["auto-backup", "cdc-config"].filter((name) => health.flags?.[name] === "set").map((name) => `-${name}`)
  ]
  const such = missing.length === 0 ? "" : `, such as those for ${listed(missing)}`
  return { command, notes: [...notes, `The nodes show no command line, so add their other flags${such}.`] }
}
