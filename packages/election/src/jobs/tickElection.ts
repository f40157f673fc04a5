/** The election of one tick: the contender of `LeaseElection`, without what only a lasting election needs. */
import { checkOptions } from "@coterie/membership/internal/options"
import { Context, type Duration, Effect, Exit, References, Scope } from "effect"

import { DeathProofs } from "../deaths/DeathProofs.ts"
import type { Witness } from "../deaths/Witness.ts"
import { LeaseStore } from "../stores/LeaseStore.ts"
import { contend } from "../strategies/lease/LeaseElection.ts"
import { LeaseElectionOptions } from "../strategies/lease/LeaseElectionOptions.ts"

export type TickElectionOptions = typeof LeaseElectionOptions.Type

/** Checks the options once for all ticks. Each tick adds its `name`. */
export const tickElectionOptions = (self: string, ttl: Duration.Duration, poll: number) =>
  checkOptions("LeaseElection", LeaseElectionOptions, { self, ttl, poll })

/** Contends until the scope closes. It releases nothing: `TickLease` does that. */
export const tickElection = (options: TickElectionOptions, store: LeaseStore["Service"], witness: Witness) =>
  Effect.updateContext(start(options), (context: Context.Context<Scope.Scope>) =>
    context.pipe(
      Context.add(LeaseStore, store),
      Context.add(DeathProofs, witness),
      // Each run is logged, which says more than "this node leads".
      Context.add(References.MinimumLogLevel, "Warn")
    )
  )

const start = Effect.fnUntraced(function* (options: TickElectionOptions) {
  const contender = yield* contend(options)
  yield* Effect.addFinalizer(() => end(contender))
  return contender.contending
})

/** The work has ended by now. The scope closes first, so the core ends its term without another call to the store. */
const end = Effect.fnUntraced(function* ({ node, scope }: Effect.Success<ReturnType<typeof contend>>) {
  yield* Scope.close(scope, Exit.void)
  const role = yield* node.query((state) => state.role)
  if (role._tag !== "Holding") return
  yield* node.apply({ _tag: "StepDown" })
  yield* node.apply({ _tag: "WorkStopped", epoch: role.epoch })
})
