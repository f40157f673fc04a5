/** Builds the election that the options of `lead` describe, and loads only the code that it needs. */
import { hostname } from "node:os"
import process from "node:process"

import {
  checkOptions,
  duration,
  type OptionsInput,
  timeProblem,
  withDefault
} from "@coterie/membership/internal/options"
import type { LoggerOption } from "@coterie/membership/internal/programLogger"
import { Effect, Layer, Schema } from "effect"

import type { Election } from "../Election.ts"
import { LeaseStore, type LeaseStoreError } from "../stores/LeaseStore.ts"
import { LeaseElection } from "../strategies/lease/LeaseElection.ts"
import type { electionAmong } from "./electionAmong.ts"
import { misplaced, type Place, placeOptions, placeProblem } from "./meetingPlace.ts"
import { isKubernetes, kubernetesLease, openStore } from "./openStore.ts"

/** With a store, the processes of `lead` never talk to each other. */
const trustProblem = (options: Place) =>
  options.store === undefined ? undefined : misplaced(options, ["secret", "plaintext"], "peers, not for a store")

const Options = Schema.Struct({
  ...placeOptions,
  /** The name of the election: 1 to 64 letters, digits and `._-`. Give each program its own. Default `leader`. */
  name: withDefault(Schema.String.check(Schema.isPattern(/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/)), "leader"),
  /**
   * How long the work may take to end when this process stops. After that, leadership is handed over anyway. Default 10
   * s.
   */
  handOver: duration("10 seconds")
}).check(Schema.makeFilter((options) => placeProblem(options) ?? trustProblem(options) ?? timeProblem(options)))

/** Options of `lead`. Set either `store` or `peers`. An option that is `undefined` counts as unset. */
export type LeadOptions = OptionsInput<typeof Options> &
  LoggerOption & {
    /** Stops the work and hands leadership over when it is aborted. Without it, SIGTERM and SIGINT do that. */
    readonly signal?: AbortSignal | undefined
  }

/** The options with every default filled in. An invalid option is a defect (`OptionInvalid`). */
export const checkLeadOptions = (input: LeadOptions): Effect.Effect<typeof Options.Type> =>
  checkOptions("lead", Options, input, ["signal", "logger"])

type Store = LeaseStore["Service"]

/** The store cannot be opened. Or, among peers, the port or the state file cannot. */
type JoinFailure = LeaseStoreError | Layer.Error<ReturnType<typeof electionAmong>>

/**
 * The election that the options describe. With a store, the layer also provides that `LeaseStore`, passed through
 * `wrap`.
 */
export const electionAt = (
  input: OptionsInput<typeof Options>,
  wrap = (store: Store): Store => store
): Layer.Layer<Election, JoinFailure> =>
  checkLeadOptions(input).pipe(
    Effect.flatMap((options) => choose(options, wrap)),
    Layer.unwrap
  )

const choose = (
  options: typeof Options.Type,
  wrap: (store: Store) => Store
): Effect.Effect<Layer.Layer<Election, JoinFailure>> => {
  const { name, peers, plaintext, secret, self, stateFile, store = "" } = options
  const { lease = isKubernetes(store) ? kubernetesLease : undefined } = options
  if (peers !== undefined && self !== undefined && stateFile !== undefined) {
    return Effect.map(
      Effect.promise(() => import("./electionAmong.ts")),
      ({ electionAmong }) => electionAmong({ peers, self, stateFile, cluster: name, lease, plaintext, secret })
    )
  }
  const election = LeaseElection.layer({
    self: self ?? `${hostname()}-${process.pid}`,
    name,
    ...(lease === undefined ? {} : { ttl: lease })
  })
  const wrapped = Layer.effect(LeaseStore, Effect.map(LeaseStore, wrap))
  return Effect.map(openStore(store, lease), (opened) => Layer.provideMerge(election, Layer.provide(wrapped, opened)))
}
