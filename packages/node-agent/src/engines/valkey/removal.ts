/** Takes servers out of a Valkey Cluster, one step at a time. */
import type { EngineReading } from "@coterie/election"
import { settled, whyMayNotLead } from "@coterie/election/rules"
import { Effect, Result, Schema } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { noServer, serverLabel } from "../../core/labels.ts"
import { handoverOf, unreadFacts } from "../core/unreadFacts.ts"
import type { EngineProblem } from "../EngineSession.ts"
import {
  blocked,
  type Consent,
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

const unreadableRemedy = "coterie engine shows the servers"

/** Takes the reading of `check`. */
type Inspect = Effect.Effect<EngineReading, EngineProblem>

/** Its connections close with the scope. */
export const openRemoval = Effect.fnUntraced(function* (engine: ValkeyConfig, key: string, inspect: Inspect) {
  const valkey = yield* Effect.mapError(
    makeValkeyMembers(yield* valkeyConnection(engine, key)),
    ({ message }) => new AgentFailed({ key, detail: message })
  )
  return {
    resolve: (node) => resolve(valkey, node),
    step: (intent, consent, mode) =>
      Effect.flatMap(Effect.orDie(Schema.decodeUnknownEffect(ServersIntent)(intent)), (servers) =>
        step({ valkey, inspect }, servers, consent, mode)
      )
  } satisfies MemberRemover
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
  const all = yield* Effect.mapError(valkey.read(), ({ message }) => ({
    problem: message,
    remedy: unreadableRemedy
  }))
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

/** If a primary must fail over, says of each of its replicas whether it may lead. */
const withFitness = Effect.fnUntraced(function* (
  all: ReadonlyArray<ClusterServer>,
  { acceptsUnchecked = false, isWholeShard, servers }: ServersIntent & Consent,
  inspect: Inspect
) {
  const primary = all.find(({ answers, id, slots }) => answers && slots > 0 && servers.includes(id))
  if (primary === undefined || isWholeShard) return all
  const reading = yield* inspect
  const nameOf = ({ id }: ClusterServer) => reading.members.find(({ aliases }) => aliases?.includes(id) === true)?.name
  const group = reading.groups.find(({ leader, rule }) => rule === "promotion" && leader === nameOf(primary))
  const unfitOf = (name: string | undefined): ClusterServer["unfit"] => {
    if (group === undefined || name === undefined)
      return { reason: "the servers disagree about the shard", isTemporary: true }
    const unread = acceptsUnchecked ? [] : unreadFacts(reading, handoverOf(group, name))
    const lasting = whyMayNotLead(reading, settled(group), name) ?? unread[0]
    const reason = lasting ?? whyMayNotLead(reading, group, name)
    return reason === undefined ? undefined : { reason, isTemporary: lasting === undefined }
  }
  return all.map((server) => (server.primaryId === primary.id ? { ...server, unfit: unfitOf(nameOf(server)) } : server))
})

/** A cancel has nothing to undo here, but a server that was reset must still be forgotten. */
const step = Effect.fnUntraced(function* (
  { inspect, valkey }: { readonly valkey: ValkeyMembers; readonly inspect: Inspect },
  intent: ServersIntent,
  consent: Consent,
  mode: Mode
): Effect.fn.Return<PartReport> {
  const removal = { ...intent, ...consent }
  const read = yield* valkey.read(intent.seeds).pipe(
    Effect.mapError(({ message }) => ({ detail: message })),
    Effect.flatMap((all) => (mode === "undo" ? Effect.succeed(all) : withFitness(all, removal, inspect))),
    Effect.result
  )
  if (Result.isFailure(read)) return blocked(read.failure.detail, unreadableRemedy)
  const next = nextServerStep(removal, read.success)
  const leaving = read.success.filter(({ id }) => intent.servers.includes(id))
  const isDone = next._tag === "Done"
  const report: PartReport = {
    ...checkServerRemoval(removal, read.success),
    isDone,
    presence: isDone ? "removed" : presenceOf(leaving)
  }
  const isHalfOut = leaving.some(({ answers, knows }) => answers && knows.length === 0)
  if (mode === "undo" && !isHalfOut) return { ...report, blockers: [], isDone: true }
  if (mode === "check") {
    const { blockers = [], unchecked = [] } =
      (yield* valkey.checkRights?.(removal, read.success) ?? Effect.undefined) ?? {}
    return {
      ...report,
      blockers: [...report.blockers, ...blockers],
      warnings: [...report.warnings, ...unchecked]
    }
  }
  if (next._tag === "Blocked" || next._tag === "Done") return report
  if (next._tag === "Wait") return { ...report, waitsFor: next.waitsFor }
  const { summary } = next
  return yield* Effect.match(valkey.send(next.change), {
    onSuccess: (): PartReport => ({ ...report, sent: { summary, outcome: "Accepted" } }),
    onFailure: ({ detail, isRefusal, message }): PartReport => {
      // Any other refusal may come from a server that has not heard the latest yet.
      const outcome = detail.startsWith("NOPERM") ? "Refused" : isRefusal ? "NotYet" : "Unknown"
      return { ...report, sent: { summary, outcome, detail: message } }
    }
  })
})

const presenceOf = (leaving: ReadonlyArray<{ readonly answers: boolean }>): PartReport["presence"] => {
  if (leaving.length === 0) return "removed"
  return leaving.every(({ answers }) => answers) ? "answers" : "silent"
}
