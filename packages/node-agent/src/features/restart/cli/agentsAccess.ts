/** A restart through the agents. */
import type { ReplicaGroup } from "@coterie/election"
import { groupName } from "@coterie/election/rules"
import { Duration, Effect } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { despiteSignals } from "../../../cli/despiteSignals.ts"
import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { note } from "../../../cli/print/output.ts"
import { printable } from "../../../cli/print/table.ts"
import { titleOf } from "../../../engines/core/leadership.ts"
import { HandOverFailed, type Move } from "../../../engines/HandOver.ts"
import { GroupTransferApi, StepDownApi } from "../../groups/api.ts"
import type { Turn, View } from "../core/RestartRequest.ts"
import type { RestartFacts, RestartNode } from "../responses.ts"
import { type askLeavingNode, askRestart } from "./askAgents.ts"
import type { ClusterAccess } from "./ClusterAccess.ts"
import { NotYet } from "./waiting.ts"

export type Asking = Effect.Services<typeof askLeavingNode>

const queryLengthMax = 8000

const noFacts = "the agent sent no reading of the engine; use the same release for the command and the agent"

const transferTime = Duration.seconds(60)

export const makeAgentsAccess = (stopped: ReadonlyArray<string> = []): ClusterAccess<Asking> => {
  // One tenant must not block the restart of another, so only the groups of the stopped replicas are read.
  const scope = stopped.length === 0 || stopped.join().length > queryLengthMax ? {} : { of: stopped.join() }
  let routes: ReadonlyMap<string, RestartFacts["routes"][number]> = new Map()
  const routeOf = (group: ReplicaGroup) => routes.get(titleOf(group))
  // The agents' own failovers waive no finding.
  const idOf = ({ group, ignored = [] }: Move) =>
    group.rule === "promotion" && ignored.length > 0 ? undefined : routeOf(group)?.id
  const chooserOf: View["chooserOf"] = (group) => {
    const route = routeOf(group)
    if (route === undefined || route.from?.includes(group.leader ?? "") === false) return undefined
    return route.choosesSuccessor === true ? "engine" : "we"
  }
  return {
    read: Effect.fnUntraced(function* (reading) {
      const { facts, nodes } = yield* askRestart((agent) => agent.nodes({ query: { reading, ...scope } }))
      if (facts === undefined) return yield* new CliFailure({ code: exitCode.refused, detail: noFacts })
      routes = new Map(facts.routes.map((route) => [route.title, route]))
      return { nodes, chooserOf, ...facts }
    }),
    checkHandOver: Effect.fnUntraced(function* (move) {
      if (idOf(move) === undefined) return (yield* askSession(move, true)).unchecked ?? []
      if (move.group.rule !== "promotion") return []
      return (yield* stepDown({ node: move.group.leader ?? "", dryRun: true })).unchecked ?? []
    }),
    handOver: (move) => {
      const title = groupName(move.group)
      const run = askHandOver(move, idOf(move))
      return chooserOf(move.group) === "engine"
        ? despiteSignals(title, run, (leader) => `${leader} now leads ${title}`)
        : run
    },
    confirm: (turn, _, view) =>
      Effect.catchTag(keepPrimariesAway(turn, view), "HandOverFailed", ({ detail }) =>
        Effect.fail(new NotYet({ reason: detail }))
      ),
    howToGoOn: ({ left, result }) => {
      if (left.length === 0) return "coterie leader GROUP --transfer NODE moves them"
      const held = "; until then, or until coterie restart --cancel, the agents move nothing to that node"
      return `the same command goes on from there${result === undefined ? "" : held}`
    }
  }
}

/** Returns the new leader. A group with an `id` has a route of its own. */
const askHandOver = Effect.fnUntraced(function* (move: Move, id: string | undefined) {
  const { leader } = id === undefined ? yield* askSession(move, false) : yield* transfer(id, move.to)
  const detail = `${groupName(move.group)} has no known leader yet`
  return leader ?? (yield* new HandOverFailed({ kind: "unknown", detail }))
})

const askSession = Effect.fnUntraced(function* ({ acceptsUnchecked, group, ignored, to, warn }: Move, dryRun: boolean) {
  const report = yield* askRestart(
    (agent) =>
      agent.handOver({
        payload: { title: titleOf(group), to, dryRun, acceptUnchecked: acceptsUnchecked, ignore: ignored }
      }),
    transferTime
  )
  if (warn !== undefined) for (const sentence of report.warnings ?? []) yield* warn(sentence)
  return report.failure === undefined ? report : yield* new HandOverFailed(report.failure)
})

/** The restart has checked the target itself, so the agent need not read the engine again for each group. */
const transfer = (group: string, to: string) =>
  notNow(
    ask(
      GroupTransferApi,
      (agent) =>
        orReason(
          agent.leadership.transferGroup({
            params: { group },
            payload: { to, acceptUnchecked: true, isChecked: true }
          })
        ),
      transferTime
    )
  )

const stepDown = (payload: { readonly node: string; readonly dryRun?: boolean }) =>
  notNow(ask(StepDownApi, (agent) => orReason(agent.leadership.stepDown({ payload })), transferTime))

/** Turns the refusals that may pass into their sentence. */
const orReason = <A, E extends { readonly _tag: string; readonly message: string }>(request: Effect.Effect<A, E>) =>
  Effect.catchIf(
    request,
    ({ _tag }) => ["TransferConflict", "TargetUnfit", "NotThere"].includes(_tag),
    ({ message }) => Effect.succeed(message)
  )

const notNow = <A extends object, E, R>(request: Effect.Effect<A | string, E, R>) =>
  Effect.flatMap(request, (answer) =>
    typeof answer === "string"
      ? Effect.fail(new HandOverFailed({ kind: "notNow", detail: answer }))
      : Effect.succeed(answer)
  )

/** After a step-down, the agents' placement passes a member over for a while. */
const stepDownAll = Effect.fnUntraced(function* (nodes: ReadonlyArray<RestartNode>) {
  for (const { name } of nodes.filter(({ answers }) => answers)) {
    const { moved } = yield* stepDown({ node: name })
    for (const { group, to } of moved) yield* note(printable(`  ${to} now leads ${group}`))
    if (moved.length > 0) return yield* new NotYet({ reason: `${name} is handing over` })
  }
})

const keepPrimariesAway = ({ members }: Turn, { nodes }: View) =>
  stepDownAll(nodes.filter(({ leadCount, name }) => leadCount === 0 && members.includes(name)))
