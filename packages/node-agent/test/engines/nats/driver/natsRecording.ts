/**
 * What nats-server answers, written down from a real cluster of n1, n2 and n3. All versions that the integration suite
 * runs on answer the same, as far as the driver reads it; the fake says it again where there is no engine.
 */
import { readFileSync } from "node:fs"

import type { NatsConnection } from "@nats-io/transport-node"
import { Effect } from "effect"

import { encodeRequest, type NatsRequest } from "../../../../src/engines/nats/driver/core/natsGroups.ts"
import type { NatsFake } from "./natsFake.ts"

/** Answers by subject and payload. */
type Recording = Readonly<Record<string, object>>

/** The file that holds it. */
export const recordingPath = new URL("./testdata/answers.json", import.meta.url).pathname

/** Asks the cluster what the driver beside n1 asks, of the stream `S` and its consumer `worker`. */
export const record = (
  own: NatsConnection,
  system: NatsConnection,
  serverIds: ReadonlyMap<string, string>
): Effect.Effect<string> =>
  Effect.promise(async () => {
    const answers: Record<string, unknown> = {}
    const ask = async (request: NatsRequest) => {
      const { account, payload, subject } = encodeRequest(request)
      const reply = await (account === "own" ? own : system).request(subject, payload, { timeout: 6000 })
      const answer = reply.json<Cluster>()
      answers[`${subject} ${payload}`.trim()] = answer
      return answer.cluster?.raft_group ?? ""
    }
    const serverId = serverIds.get("n1") ?? ""
    await ask({ _tag: "StreamList", offset: 0 })
    await ask({ _tag: "ConsumerList", stream: "S", offset: 0 })
    const groups = [
      await ask({ _tag: "Info", group: { _tag: "Stream", stream: "S" } }),
      await ask({ _tag: "Info", group: { _tag: "Consumer", stream: "S", consumer: "worker" } })
    ]
    await ask({ _tag: "Info", group: { _tag: "Stream", stream: "NONE" } })
    await ask({ _tag: "User" })
    for (const raftGroup of groups) await ask({ _tag: "RaftState", serverId, account: "APP", raftGroup })
    await ask({ _tag: "RaftState", serverId, account: undefined, raftGroup: "_meta_" })
    for (const id of serverIds.values()) await ask({ _tag: "Routes", serverId: id })
    const names = [
      ...[...serverIds].map(([name, id]) => [id, `ID${name}`] as const),
      ...groups.map((group) => [group, group.replace(/\w+$/, "x")] as const)
    ]
    const text = names
      .reduce((known, [found, name]) => known.replaceAll(found, name), JSON.stringify(answers))
      // Those of other streams.
      .replaceAll(/("raft_group":"\w-\w+-)\w+/g, "$1x")
    return `${JSON.stringify(settled(JSON.parse(text)), undefined, 2)}\n`
  })

interface Cluster {
  readonly cluster?: { readonly raft_group?: string }
}

/** Makes the fake answer what the cluster did. */
export const replay = (fake: NatsFake): void => {
  const recording = JSON.parse(readFileSync(recordingPath, "utf8")) as Recording
  for (const key of Object.keys(recording)) {
    const [subject = ""] = key.split(" ")
    fake.replies.set(subject, (payload) => recording[`${subject} ${payload}`.trim()] ?? { data: {} })
  }
}

/** Fields that the driver reads. */
const kept = new Set(
  `code err_code description total offset limit name consumer_count leader raft_group current offline missing id remote_id user account`.split(
    " "
  )
)

/** Fields that it reads too, and that differ from run to run. */
const replaced: Readonly<Record<string, unknown>> = {
  active: 1_000_000,
  term: 7,
  rtt: "1.5ms",
  last_seen: "10ms"
}

/** The answer with those fields only, and lists in the order of what is in them, each thing once. */
const settled = (value: unknown): unknown => {
  if (Array.isArray(value)) {
    const items = new Set(value.map((item) => JSON.stringify(settled(item))))
    return [...items].toSorted().map((item) => JSON.parse(item) as unknown)
  }
  if (typeof value !== "object" || value === null) return value
  // One replica is wherever the cluster put it.
  if ("leader" in value && "name" in value && !("replicas" in value)) return { leader: "n2" }
  return Object.fromEntries(
    Object.entries(value)
      .filter(([name, inner]) => kept.has(name) || name in replaced || (typeof inner === "object" && inner !== null))
      .map(([name, inner]) => [name, replaced[name] ?? settled(inner)] as const)
      .filter(([, inner]) => JSON.stringify(inner) !== "{}")
      .toSorted(([one], [other]) => (one < other ? -1 : 1))
  )
}
