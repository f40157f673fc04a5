/**
 * The record of hosts, which spares a new coordinator the wait for earlier leases.
 *
 * Suppose that the coordinator a dies, and c takes over. No host reports shard 7. c cannot tell whether it went with a,
 * or runs at b, which c cannot reach. So a stores, in its election, which runs may hold a lease. c can then check them
 * off. A run is _accounted for_ once it has confirmed a response of c and has no more shards to report, has stopped in
 * order, or is proven dead. When all are, no shard runs unless c knows of it.
 *
 * What must hold: at every moment, the stored record names every run that may hold a lease, or says that it is unknown.
 *
 * - A host is given a shard only while the stored record names it, and so does a record that is being written.
 * - A run leaves the record only when it owns nothing, by this coordinator's table.
 * - The runs of earlier coordinators stay until they are accounted for, or their leases have expired. If those runs are
 *   unknown, the record says so for that long.
 *
 * A host that has confirmed a response ignores earlier coordinators, so its report is final. Its own leases may still
 * be longer than ours, so `freeShards.ts` waits for them if it stops renewing. `takeTerms.ts` decides whether an
 * earlier record can be trusted.
 */
import type { Renewal } from "../../core/messages.ts"
import { want } from "./askToRenew.ts"
import type { CoordinatorState, CoordinatorStep, HostRecord, Runs } from "./coordinatorState.ts"
import type { KindHost } from "./kindState.ts"

/** The processes, separated by spaces, each as `PROOF=RUN,RUN`. */
const encode = (runs: Runs): string =>
  Array.from(
    Map.groupBy(runs.keys(), (run) => runs.get(run)),
    ([proof, named]) => `${proof}=${named.join(",")}`
  ).join(" ")

/** A text that we cannot read counts as unknown. */
const decode = (text: string | undefined): Runs | undefined => {
  if (text === undefined) return undefined
  const runs: Runs = new Map()
  for (const entry of text === "" ? [] : text.split(" ")) {
    const [, proof, named] = /^([\da-z-]*)=([^=]+)$/.exec(entry) ?? []
    if (proof === undefined || named === undefined) return undefined
    for (const run of named.split(",")) runs.set(run, proof)
  }
  return runs
}

const runsIn = (text: string | undefined): ReadonlySet<string> | undefined => {
  const runs = decode(text)
  return runs && new Set(runs.keys())
}

/** The record of a coordinator that has stored this text, which it has from its predecessor. */
export const inheritRecord = (text: string | undefined): HostRecord => ({
  inherited: runsIn(text),
  awaited: decode(text),
  wasRunning: false,
  text,
  write: "done",
  covered: runsIn(text)
})

/** The text that the record should have now. */
export const recordText = (state: CoordinatorState, nowMillis: number): string | undefined => {
  const earlier = nowMillis >= state.unreportedAreFreeAtMillis ? [] : state.record.awaited
  if (earlier === undefined) return undefined
  const runs: Runs = new Map(earlier)
  for (const { hosts } of state.kinds.values())
    for (const { capacity, draining, held, proof = "", run } of hosts.values())
      if (held > 0 || (capacity > 0 && !draining)) runs.set(run, proof)
  return encode(runs)
}

/** Begins a write if the record is out of date, unless one is running. */
export const updateRecord = ({ effects, nowMillis, state }: CoordinatorStep): void => {
  const { record } = state
  if (record.write === "running") return
  const text = recordText(state, nowMillis)
  if (text === record.text && record.write === "done") return
  const next = runsIn(text)
  record.covered = next && record.covered ? record.covered.intersection(next) : (next ?? record.covered)
  record.text = text
  record.write = "running"
  effects.push({ _tag: "Record", hosts: text })
}

/** The write has ended, so the hosts that waited for it may fetch their shards. */
export const noteRecorded = (step: CoordinatorStep): void => {
  const { record, kinds } = step.state
  const waiting = [...kinds.values()]
    .flatMap(({ hosts }) => Array.from(hosts.values()))
    .filter((host) => host.incoming.size > 0 && !isRecorded(step.state, host))
  record.covered = runsIn(record.text)
  record.write = "done"
  for (const { node } of waiting) want(step, node)
}

/** Whether the host may be given a shard, as far as the record goes. */
export const isRecorded = ({ record }: CoordinatorState, { run }: KindHost): boolean => record.covered?.has(run) ?? true

/** Whether the coordinator is waiting for the rest of this run's report. */
export const awaitsReport = (state: CoordinatorState, run: string, nowMillis: number): boolean =>
  nowMillis < state.unreportedAreFreeAtMillis && state.record.awaited?.has(run) === true

/** Accounts for a host that has finished its report. */
export const noteReport = ({ state }: CoordinatorStep, renewal: Renewal): void => {
  const { record } = state
  const { heard, owned, run, term } = renewal
  const isStranger = owned.length > 0 && record.inherited?.has(run) === false
  // The record lacks a host with leases, as after a restore of the store, so it may lack others.
  if (isStranger && record.accountedAtMillis === undefined) record.awaited = undefined
  if (term === state.term && heard !== undefined && owned.length === 0 && record.awaited?.delete(run) === true)
    record.wasRunning = true
}

/** Returns true once: when the last run has been accounted for before its leases would have expired. */
export const closeAccounts = ({ nowMillis, state }: CoordinatorStep): boolean => {
  const { record } = state
  if (record.awaited?.size !== 0 || nowMillis >= unreportedAreFreeAt(state)) return false
  record.accountedAtMillis = nowMillis
  return true
}

/** From when shards that no host has reported belong to nobody. */
export const unreportedAreFreeAt = ({ record, unreportedAreFreeAtMillis }: CoordinatorState): number =>
  record.accountedAtMillis ?? unreportedAreFreeAtMillis
