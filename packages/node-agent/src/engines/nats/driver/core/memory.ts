/** The state that one inspection passes to the next. */
import type { EngineReading } from "@coterie/election"

import type { NatsPoll } from "../NatsSurvey.ts"

/**
 * An ordinary account cannot see that a server was removed. So an unreachable server that holds none of its streams is
 * forgotten after this time.
 */
const forgetMillis = 900_000

/** What earlier inspections have shown. */
export interface Memory {
  /** By name: where the server was, and when it last answered or held something. */
  readonly servers: ReadonlyMap<string, { readonly address: string | undefined; readonly seenAtMillis: number }>
  /** The local server when it was last asked, or else the first that was. Its cluster is ours. */
  readonly entry?: NatsPoll["entry"]
  readonly streamCount?: number | undefined
}

/** The memory after one more inspection. */
export const remember = (
  memory: Memory,
  { contacts: [local], entry, streams }: NatsPoll,
  { groups, members }: EngineReading,
  nowMillis: number
): Memory => {
  // Without JetStream, nothing says which servers should be there.
  if (groups.length === 0 && memory.servers.size === 0 && entry?.jetstream !== true) return memory
  const holders = new Set(
    groups.flatMap(({ copies, rule }) => (rule === "vote" ? [] : copies.map(({ member }) => member)))
  )
  const servers = members.map(({ address, name, silence }) => {
    const isSeen = silence === undefined || holders.has(name) || !("found" in streams)
    return [
      name,
      { address, seenAtMillis: isSeen ? nowMillis : (memory.servers.get(name)?.seenAtMillis ?? nowMillis) }
    ] as const
  })
  return {
    servers: new Map(servers.filter(([, { seenAtMillis }]) => nowMillis - seenAtMillis < forgetMillis)),
    entry: memory.entry === undefined || (entry !== undefined && entry === local?.info) ? entry : memory.entry,
    streamCount: "found" in streams ? streams.found.length + streams.silent.length : memory.streamCount
  }
}
