/** The command line for a new node. It copies those flags of a running node that the new one needs to join and serve. */
import { listed } from "../../diagnosis/core/names.ts"
import type { Newcomer } from "../../members/core/MembersReading.ts"
import { copyOfFlags, flagsIn } from "../../raft/core/flagsIn.ts"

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

/** The command, and what the operator must know about it. `cmdline` is empty if no node has shown its own. */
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
      ...(cmdline.length === 0 ? ["Add their flags for TLS, -auth and -join-as."] : []),
      ...(files.size === 0 ? [] : [`It needs ${listed([...files])}; certificates must name its own address.`]),
      ...("auth" in flags && !("join-as" in flags) ? ["Add -join-as and a user with the permission join."] : [])
    ]
  }
}
