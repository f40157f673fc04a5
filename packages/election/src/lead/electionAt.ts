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
import { layerSuspendClock } from "../leadership/SuspendClock.ts"
import { LeaseStore, type LeaseStoreError } from "../stores/LeaseStore.ts"
import { LeaseElection } from "../strategies/lease/LeaseElection.ts"
import type { electionAmong } from "./electionAmong.ts"
import { placeOptions, placeProblem, warnOfStateFile } from "./meetingPlace.ts"
import { isKubernetes, kubernetesLease, openStore } from "./openStore.ts"

const Options = Schema.Struct({
  ...placeOptions,
  /** The name of the election: 1 to 64 letters, digits and `._-`. Give each program its own. Default `leader`. */
  name: withDefault(Schema.String.check(Schema.isPattern(/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/)), "leader"),
  /**
   * How long the work may take to end when this process stops. After that, leadership is handed over anyway. Default 10
   * s.
   */
  handOver: duration("10 seconds")
}).check(Schema.makeFilter((options) => placeProblem(options) ?? timeProblem(options)))

/**
 * Options of `lead`. Set either `store` or `peers`. An option that is `undefined` counts as unset, and an unknown
 * option causes a warning.
 */
export type LeadOptions = OptionsInput<typeof Options> &
  LoggerOption & {
    /** Stops the work and hands leadership over when it is aborted. Without it, SIGTERM and SIGINT do that. */
    readonly signal?: AbortSignal | undefined
  }

/** The options with every default filled in. An invalid option is a defect (`OptionInvalid`). */
export const checkLeadOptions = (input: LeadOptions): Effect.Effect<typeof Options.Type> =>
  checkOptions("lead", Options, input)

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
  warnOfUnknown(input).pipe(
    Effect.andThen(warnOfStateFile("lead", input)),
    Effect.andThen(checkLeadOptions(input)),
    Effect.flatMap((options) => choose(options, wrap)),
    Layer.unwrap,
    Layer.provide(layerSuspendClock)
  )

/**
 * Plain JavaScript has no compiler to catch a misspelt option. Rejecting it would break programs that pass their whole
 * settings object.
 */
const warnOfUnknown = (input: object): Effect.Effect<void> => {
  const known = [...Object.keys(Options.fields), "signal", "logger"]
  const unknown = Object.keys(input).filter((key) => !known.includes(key))
  if (unknown.length === 0) return Effect.void
  const names = unknown.map((key) => JSON.stringify(key)).join(", ")
  return Effect.logWarning(`lead: ignores ${names}; the options are ${known.join(", ")}`)
}

const choose = (
  options: typeof Options.Type,
  wrap: (store: Store) => Store
): Effect.Effect<Layer.Layer<Election, JoinFailure>> => {
  const { name, peers, self, stateFile, store = "" } = options
  const { lease = isKubernetes(store) ? kubernetesLease : undefined } = options
  if (peers !== undefined && self !== undefined && stateFile !== undefined) {
    return Effect.map(
      Effect.promise(() => import("./electionAmong.ts")),
      ({ electionAmong }) => electionAmong({ peers, self, stateFile, cluster: name, lease })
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
