/**
 * Lists and restarts this node's replicas for `coterie restart`. Any agent passes a request on to the node that it
 * names.
 */
import { fewOf } from "@coterie/election/rules"
import { type CallFailed, Membership, PeerCall, PeerCalls } from "@coterie/membership"
import { Effect, Schema } from "effect"

import { MutationRefused } from "../../../api/problems.ts"
import {
  NamedReplicas,
  OutdatedReplicas,
  ProfilesApi,
  ReplicaNames,
  ReplicaRestartFailed
} from "../../../api/profiles.ts"
import { serve } from "../../../api/Routes.ts"
import { type ReplicaFailure, toSentence } from "../../../hosting/replicaFailure.ts"
import { gather, livingAgents } from "../../../peers/gather.ts"
import { EventLog } from "../../../runtime/events/EventLog.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { Turns } from "../../drain/Turns.ts"
import type { CheckedHost, Listed } from "../node/checkedHost.ts"

const limits = { isSlow: true, replyBytesMax: 1_048_576 } as const

const outdatedCall = PeerCall.make({
  name: "replicas.outdated",
  reply: OutdatedReplicas,
  error: Schema.String,
  timeout: "5 seconds",
  ...limits
})

const restartCall = PeerCall.make({
  name: "replicas.restart",
  request: ReplicaNames,
  reply: NamedReplicas,
  error: Schema.Union([MutationRefused, ReplicaRestartFailed]),
  timeout: "10 minutes",
  ...limits
})

const withNamesOnly = (replicas: Listed) => replicas.map(({ group, name }) => ({ group, name }))

const outdatedOn = Effect.fnUntraced(function* (host: CheckedHost) {
  const describe = Effect.fnUntraced(function* (replica: Listed[number]) {
    const { group, name, versionProblem } = replica
    const restartProblem = yield* host.restartProblem(replica)
    return {
      group,
      name,
      ...(versionProblem !== undefined && { versionProblem }),
      ...(restartProblem !== undefined && { restartProblem })
    }
  })
  const replicas = (yield* host.list).filter(({ isOutdated }) => isOutdated === true)
  return yield* Effect.forEach(replicas, describe, { concurrency: "unbounded" })
})

/** Serves until the scope closes. */
export const serveRestarts = Effect.fnUntraced(function* (host: CheckedHost) {
  const { members, self } = yield* Membership
  const calls = yield* PeerCalls
  const services = yield* Effect.context<EventLog | Overrides | Turns>()
  const outdated = toSentence(outdatedOn(host))
  const restart = (names: ReadonlyArray<string>) => Effect.provideContext(restartHere(host, self, names), services)
  yield* outdatedCall.serve(calls, () => outdated)
  yield* restartCall.serve(calls, restart)
  yield* serve(ProfilesApi, {
    outdated: Effect.fnUntraced(function* () {
      const all = yield* members
      const { answers, silent } = yield* gather(
        livingAgents(all).toSorted(),
        (node): Effect.Effect<typeof OutdatedReplicas.Type, CallFailed | string> =>
          node === self ? outdated : outdatedCall.call(calls, node)
      )
      return {
        schema: "outdated-replicas/v1" as const,
        nodes: answers.map(({ agent, value }) => ({ node: agent, replicas: value })),
        unchecked: [
          ...silent.flatMap(({ agent: node, error }) => {
            if (typeof error === "string") return [{ node, reason: error }]
            return error.reason === "no_answer" ? [] : [{ node, reason: error.message }]
          }),
          ...all.flatMap(({ id, state }) => (state === "dead" ? [{ node: id, reason: "its agent is down" }] : []))
        ]
      }
    }),
    restart: ({ params: { id }, payload: { replicas: names } }) =>
      (id === self
        ? restart(names)
        : Effect.catchTag(restartCall.call(calls, id, names), "CallFailed", ({ message }) =>
            Effect.fail(new ReplicaRestartFailed({ detail: `${message}; the replicas on ${id} may have restarted` }))
          )
      ).pipe(Effect.map((replicas) => ({ schema: "restarted-replicas/v1" as const, replicas })))
  })
})

const refuseRestart = (detail: string) => new MutationRefused({ detail })

/** An engine that refuses a flag exits within this time. */
const exitTime = "2 seconds"

const restartsAtOnce = 8

const restartHere = Effect.fnUntraced(function* (host: CheckedHost, self: string, names: ReadonlyArray<string>) {
  const orFail = Effect.mapError(
    ({ message }: ReplicaFailure) => new ReplicaRestartFailed({ detail: `${self}: ${message}` })
  )
  const { restart } = host
  if (restart === undefined)
    return yield* refuseRestart(`the host on ${self} has no restart(); give coterie restart a command`)
  yield* Effect.mapError((yield* Overrides).required, refuseRestart)
  // Only a turn keeps the other replicas of these groups running meanwhile.
  if ((yield* (yield* Turns).whyNotNow([self])) === undefined)
    return yield* refuseRestart(`it is not the turn of ${self}; run coterie restart`)
  const listed = Effect.map(orFail(host.list), (all) => all.filter(({ name }) => names.includes(name)))
  const replicas = yield* listed
  const unknown = names.filter((name) => replicas.every((one) => one.name !== name))
  if (unknown.length > 0) return yield* refuseRestart(`${self} has no replica ${fewOf(unknown)}`)
  // The files may have changed since the command has checked them.
  const problems = yield* orFail(Effect.forEach(replicas, host.restartProblem, { concurrency: "unbounded" }))
  const refusal = problems.find((one) => one !== undefined)
  if (refusal !== undefined) return yield* refuseRestart(`on ${self}, ${refusal}`)
  const reason = `restarting ${fewOf(names)} with the current profile`
  yield* (yield* EventLog).record({ _tag: "notice", notice: "ReplicasRestarting", reason })
  yield* orFail(Effect.forEach(replicas, restart, { concurrency: restartsAtOnce, discard: true }))
  const exited = (yield* Effect.delay(listed, exitTime)).filter(({ isRunning }) => !isRunning)
  if (exited.length === 0) return withNamesOnly(replicas)
  const why = exited.find(({ problem }) => problem !== undefined)?.problem ?? "read the replica's log"
  return yield* new ReplicaRestartFailed({
    detail: `${fewOf(exited.map(({ name }) => name))} exited right after the restart; on ${self}, ${why}; fix the profile, and run coterie reload`
  })
})
