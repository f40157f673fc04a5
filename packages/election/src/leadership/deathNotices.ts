/**
 * Tells the voters that a leader on this machine has died. It is a call of its own, so a voter of 2.0 refuses it and
 * waits for the lease.
 */
import { type NodeId, PeerCall, type PeerCalls } from "@coterie/membership"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { Effect, Schedule, Schema, type Scope, Stream } from "effect"

import { proofLengthMax } from "../deaths/core/proofName.ts"
import { DeathProofs } from "../deaths/DeathProofs.ts"

/** The name of a proof, as it travels. */
export const ProofName = Schema.String.check(Schema.isMaxLength(proofLengthMax))

/** The topic of the voters' proofs. Voters of another cluster don't know the proof, and ignore the notice. */
export const votersTopic = "voters"

export const deathCall = PeerCall.make({ name: "lease.died", request: Schema.Struct({ proof: ProofName }) })

/** A process that has just started may not reach the voters yet. */
const retries = { times: 6, schedule: Schedule.exponential("50 millis") }

/** Older deaths are those of lone voters, whose proofs never expire. */
const staleMillis = 600_000

/**
 * Reports deaths to the other voters, and then to `onDeath`, until the scope closes. A leader that died on probation is
 * not reported, because its successor would be a process that is already running: a restarted voter must wait.
 */
export const reportDeaths = Effect.fnUntraced(function* (
  calls: PeerCalls["Service"],
  voters: () => ReadonlyArray<NodeId>,
  onDeath: (proof: string) => Effect.Effect<void> = () => Effect.void
): Effect.fn.Return<void, never, Scope.Scope> {
  const { deaths } = yield* DeathProofs
  const report = Effect.fnUntraced(function* (proof: string) {
    for (const voter of voters())
      yield* deathCall
        .call(calls, voter, { proof })
        .pipe(Effect.retry(retries), Effect.ignore, Effect.forkScoped({ startImmediately: true }))
    yield* onDeath(proof)
  })
  yield* deaths(votersTopic).pipe(
    Stream.filter(({ ageMillis, wasSettled }) => wasSettled && ageMillis < staleMillis),
    Stream.runForEach(({ proof }) => report(proof)),
    keepRunning("election"),
    Effect.forkScoped
  )
})
