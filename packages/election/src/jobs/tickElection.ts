/** The election of one tick: the contender of `LeaseElection`, without what only a lasting election needs. */
import { checkOptions } from "@coterie/membership/internal/options"
import { type Duration, Effect } from "effect"

import { DeathProofs } from "../deaths/DeathProofs.ts"
import type { Witness } from "../deaths/Witness.ts"
import type { LeaseStore } from "../stores/LeaseStore.ts"
import { contend } from "../strategies/lease/LeaseElection.ts"
import { LeaseElectionOptions } from "../strategies/lease/LeaseElectionOptions.ts"

export type TickElectionOptions = typeof LeaseElectionOptions.Type

/** Checks the options once for all ticks. Each tick adds its `name`. */
export const tickElectionOptions = (self: string, ttl: Duration.Duration, poll: number) =>
  checkOptions("LeaseElection", LeaseElectionOptions, { self, ttl, poll })

/** Contends until the scope closes. It releases nothing: `TickLease` does that. */
export const tickElection = (options: TickElectionOptions, store: LeaseStore["Service"], witness: Witness) =>
  contend(options, store).pipe(
    Effect.provideService(DeathProofs, witness),
    Effect.map(({ contending }) => contending)
  )
