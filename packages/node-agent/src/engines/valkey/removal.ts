/** Takes servers out of a Valkey Cluster, one step at a time. It chooses each step, and the executor sends it. */
import type { ChangeOutcome, EngineReading } from "@coterie/election"
import { settled } from "@coterie/election/rules"
import { Effect, Schema } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { noServer, serverLabel } from "../../core/labels.ts"
import { whyNoHandover } from "../core/mayLead.ts"
import type { EngineProblem } from "../EngineSession.ts"
import {
  type Consent,
  type Execute,
  type LeavingNode,
  type MemberRemover,
  type Mode,
  type PartReport,
  ServersIntent
} from "../MemberRemover.ts"
import type { ValkeyConfig } from "./config.ts"
import { valkeyConnection } from "./connection.ts"
import {
  checkServerRemoval,
  type ClusterServer,
  makeValkeyMembers,
  nextServerStep,
  type ValkeyMembers
} from "./driver/members.ts"
import type { ValkeyCommandFailed } from "./driver/ValkeyClient.ts"

const unreadable = (problem: string) => ({ problem, remedy: "coterie engine shows the servers" })

/** What a removal takes from the session. */
interface Readings {
  /** Takes the reading of `check`. */
  readonly inspect: Effect.Effect<EngineReading, EngineProblem>
  /** Says which slots are moving. Redis 8.8 can crash when a failover meets one. */
  readonly movingSlots: Effect.Effect<string | undefined>
}

/** Its connections close with the scope. */
export const openRemoval = Effect.fnUntraced(function* (engine: ValkeyConfig, key: string, readings: Readings) {
  const valkey = yield* Effect.mapError(
    makeValkeyMembers(yield* valkeyConnection(engine, key)),
    ({ message }) => new AgentFailed({ key, detail: message })
  )
  return removerOn(valkey, readings)
})

export const removerOn = (valkey: ValkeyMembers, readings: Readings): MemberRemover => ({
  resolve: (node) => resolve(valkey, node),
  step: (intent, consent, mode, execute) =>
    Effect.flatMap(Effect.orDie(Schema.decodeUnknownEffect(ServersIntent)(intent)), (servers) =>
      step({ ...readings, valkey, execute }, { ...servers, ...consent }, mode)
    )
})

/** The id or the address of the node's server. */
const serverOf = ({ labels, name }: Pick<LeavingNode, "labels" | "name">) =>
  labels === undefined ? name : labels[serverLabel]

const isNamed = ({ address, id }: ClusterServer, name: string | undefined) =>
  id === name || address === name || address === `node ${name}`

/**
 * An emptied primary follows the primary that took its last slot. `--shard` would then take out that shard, which no
 * operator chose.
 */
const wrongShard = ({ drains = [], name }: LeavingNode, server: ClusterServer, all: ReadonlyArray<ClusterServer>) => {
  const primary = all.find(({ id, slots }) => id === server.primaryId && slots > 0)
  const own = drains.filter((drain) => isNamed(server, serverOf(drain)))
  if (primary === undefined || own.length === 0 || own.some(({ servers }) => servers.includes(primary.id)))
    return undefined
  return {
    problem: `${name} is drained and is now a replica of ${primary.address}, so --shard would take out that primary and its slots too`,
    remedy: `leave --shard out, and decommission each emptied server by itself; to take out that other shard, name ${primary.address}`
  }
}

const resolve = Effect.fnUntraced(function* (valkey: ValkeyMembers, node: LeavingNode) {
  const { wholeShard } = node
  const name = serverOf(node)
  if (name === undefined || name === noServer) return undefined
  const all = yield* Effect.mapError(valkey.read(), ({ message }) => unreadable(message))
  const server = all.find((one) => isNamed(one, name))
  if (server === undefined) return undefined
  const mistake = wholeShard ? wrongShard(node, server, all) : undefined
  if (mistake !== undefined) return yield* Effect.fail(mistake)
  const isWholeShard = wholeShard || (server.slots > 0 && server.shardPeers.length === 0)
  const servers = isWholeShard ? [server.id, ...server.shardPeers] : [server.id]
  const staying = all.filter(({ answers, id }) => answers && !servers.includes(id))
  return {
    servers,
    isWholeShard,
    ...(isWholeShard && {
      addresses: servers.flatMap((id) => all.find((one) => one.id === id)?.address ?? [])
    }),
    seeds: staying.slice(0, 3).map(({ address }) => address)
  } satisfies ServersIntent
})

/**
 * If a primary must fail over, says of each of its replicas whether it may lead. `handoverTo` proposes the failover to
 * the replica at an address.
 */
const withFitness = Effect.fnUntraced(function* (
  all: ReadonlyArray<ClusterServer>,
  { acceptsUnchecked, isWholeShard, servers }: ServersIntent & Consent,
  inspect: Readings["inspect"]
) {
  const primary = all.find(({ answers, id, slots }) => answers && slots > 0 && servers.includes(id))
  if (primary === undefined || isWholeShard) return { all }
  const found = yield* Effect.mapError(inspect, ({ detail }) => unreadable(detail))
  const nameOf = (id?: string) => found.members.find(({ aliases }) => aliases?.includes(id ?? "") === true)?.name
  const reading = withoutRejoin(found, nameOf(primary.id))
  const group = reading.groups.find(({ leader, rule }) => rule === "promotion" && leader === nameOf(primary.id))
  const handoverTo = (replica: string | undefined) => {
    const to = nameOf(all.find(({ address, primaryId }) => address === replica && primaryId === primary.id)?.id)
    return group === undefined || to === undefined ? undefined : { reading, group, to }
  }
  const unfitOf = ({ address }: ClusterServer): ClusterServer["unfit"] => {
    const handover = handoverTo(address)
    if (handover === undefined) return { reason: "the servers disagree about the shard", isTemporary: true }
    const lasting = whyNoHandover({ ...handover, group: settled(handover.group), acceptsUnchecked })
    const objection = lasting ?? whyNoHandover({ ...handover, acceptsUnchecked })
    return objection && { reason: objection.detail, isTemporary: lasting === undefined }
  }
  return {
    all: all.map((server) => (server.primaryId === primary.id ? { ...server, unfit: unfitOf(server) } : server)),
    handoverTo
  }
})

/** A primary that leaves need not be able to follow its successor. */
const withoutRejoin = (reading: EngineReading, primary: string | undefined): EngineReading => ({
  ...reading,
  findings: reading.findings.map((finding) =>
    finding.blocksRejoin === true
      ? { ...finding, members: finding.members.filter((name) => name !== primary) }
      : finding
  )
})

/** A cancel has nothing to undo here, but a server that was reset must still be forgotten. */
const step = Effect.fnUntraced(function* (
  { execute, inspect, movingSlots, valkey }: Readings & { readonly valkey: ValkeyMembers; readonly execute: Execute },
  removal: ServersIntent & Consent,
  mode: Mode
) {
  const servers = yield* Effect.mapError(valkey.read(removal.seeds), ({ message }) => unreadable(message))
  const { all, handoverTo } = mode === "undo" ? { all: servers } : yield* withFitness(servers, removal, inspect)
  const next = nextServerStep(removal, all)
  const leaving = all.filter(({ id }) => removal.servers.includes(id))
  const isDone = next._tag === "Done"
  const report: PartReport = {
    ...checkServerRemoval(removal, all),
    isDone,
    presence: isDone ? "removed" : presenceOf(leaving)
  }
  const isHalfOut = leaving.some(({ answers, knows }) => answers && knows.length === 0)
  if (mode === "undo" && !isHalfOut) return { ...report, blockers: [], isDone: true }
  if (mode === "check") {
    const { blockers = [], unchecked = [] } = (yield* valkey.checkRights?.(removal, all) ?? Effect.undefined) ?? {}
    return {
      ...report,
      blockers: [...report.blockers, ...blockers],
      warnings: [...report.warnings, ...unchecked]
    }
  }
  if (next._tag === "Blocked" || next._tag === "Done") return report
  if (next._tag === "Wait") return { ...report, waitsFor: next.waitsFor }
  const { change, summary } = next
  const isFailover = change.command === "CLUSTER FAILOVER"
  const moving = isFailover ? yield* movingSlots : undefined
  if (moving !== undefined) return { ...report, waitsFor: `a moment to ${summary}: ${moving}` }
  const handover = isFailover ? handoverTo?.(change.at[0]) : undefined
  const send = Effect.match(
    Effect.suspend(() => valkey.send(change)),
    { onSuccess: () => accepted, onFailure: outcomeOf }
  )
  const { _tag: outcome, ...said } = yield* execute({ send, handover })
  return { ...report, sent: { summary, outcome, ...said } }
})

const accepted: ChangeOutcome = { _tag: "Accepted" }

/** A refusal other than NOPERM may come from a server that has not heard the latest yet. */
const outcomeOf = ({ detail, isRefusal, message }: ValkeyCommandFailed): ChangeOutcome => ({
  _tag: detail.startsWith("NOPERM") ? "Refused" : isRefusal ? "NotYet" : "Unknown",
  detail: message
})

const presenceOf = (leaving: ReadonlyArray<{ readonly answers: boolean }>): PartReport["presence"] => {
  if (leaving.length === 0) return "removed"
  return leaving.every(({ answers }) => answers) ? "answers" : "silent"
}
