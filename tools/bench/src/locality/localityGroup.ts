/**
 * Where agents take the leader of a group: locality's own core on a virtual clock, in a healthy group whose engine
 * answers at once.
 */
import { LocalityOptions, placementLimits, type RowReport } from "@coterie/locality"
import { nearestPeer } from "@coterie/locality/-/src/placement/core/policy/nearestPeer.ts"
import type { Distance, QuorumView } from "@coterie/locality/-/src/placement/core/policy/QuorumView.ts"
import { CalmFleet } from "@coterie/tools-simulator/locality/CalmFleet"

const options = LocalityOptions.make({ policy: "quorumLatency", mode: "act" })

/** The defaults of `LocalityOptions`. */
export const limits = placementLimits(options)

/** Round trips by index and index, in ms. */
export type Rtts = ReadonlyArray<ReadonlyArray<number>>

/** Distances as the agent beside the leader reads them. */
export type Distances = ReadonlyArray<ReadonlyArray<Distance>>

/** What an agent of a healthy group sees. */
export const viewOf = (
  ids: ReadonlyArray<string>,
  leader: number,
  distances: Distances,
  nowMillis: number
): QuorumView => ({
  nowMillis,
  self: ids[leader] ?? "",
  leader: ids[leader],
  term: undefined,
  electing: false,
  voters: ids.map((id) => ({ id, alive: true, ineligible: undefined, appendMillis: 0, penaltyMillis: 0 })),
  distances,
  origins: [],
  paused: false,
  draining: false,
  targeted: true,
  agentRestMillis: 0
})

/** Where leadership went. */
export interface Run {
  readonly leader: number
  readonly transfers: number
}

/** Ten hours of passes. */
const passesMax = 400

/** Ten hours of agents beside all nodes. */
export const runTenHours = (
  ids: ReadonlyArray<string>,
  start: number,
  probe: (from: number, to: number) => number,
  policy: "quorumLatency" | "nearestPeer"
): Run => {
  const fleet = new CalmFleet({
    ids,
    leader: ids[start] ?? "",
    limits: { ...limits, policy },
    probe: (from, to) => probe(ids.indexOf(from), ids.indexOf(to))
  })
  for (let pass = 0; pass < passesMax; pass++) fleet.pass(limits.intervalMillis)
  return { leader: ids.indexOf(fleet.group.leader ?? ""), transfers: fleet.group.handOvers }
}

/**
 * Runs the agent beside the leader, told everything by the others, until one is content: for good, as the distances do
 * not change.
 */
export const runUntilContent = (
  {
    ids,
    reports,
    rttMillis
  }: {
    readonly ids: ReadonlyArray<string>
    readonly rttMillis: Rtts
    readonly reports: ReadonlyMap<string, RowReport>
  },
  start: number
): Run => {
  const fleet = new CalmFleet({
    ids,
    leader: ids[start] ?? "",
    limits,
    probe: (from, to) => rttMillis[ids.indexOf(from)]?.[ids.indexOf(to)] ?? Number.NaN,
    told: reports
  })
  for (let pass = 0; pass < passesMax && fleet.rule !== "gainTooSmall"; pass++) fleet.pass(limits.intervalMillis)
  return { leader: ids.indexOf(fleet.group.leader ?? ""), transfers: fleet.group.handOvers }
}

/** What agents tell that have measured these round trips for long. */
export const reportsOf = (ids: ReadonlyArray<string>, rttMillis: Rtts): ReadonlyMap<string, RowReport> =>
  new Map(
    ids.map((from, index) => {
      const row = ids.flatMap((to, other) =>
        to === from ? [] : [[to, steadyLink(rttMillis[index]?.[other] ?? Number.NaN)] as const]
      )
      const rows = new Map([[from, new Map(row)]])
      return [from, { rows, draining: new Set<string>(), attempts: [], wanted: [] }]
    })
  )

const steadyLink = (millis: number) => ({
  p50Millis: millis,
  p90Millis: millis,
  iqrMillis: 0,
  rounds: 8,
  loss: 0,
  // Fresh for as long as anybody looks.
  measuredAtMillis: Number.MAX_SAFE_INTEGER,
  probedAtMillis: Number.MAX_SAFE_INTEGER
})

/** Whom `nearestPeer` would hand over to, by index. */
export const nearestTarget = (
  ids: ReadonlyArray<string>,
  leader: number,
  row: ReadonlyArray<number>
): number | undefined => {
  const verdict = nearestPeer({
    self: ids[leader] ?? "",
    leader: ids[leader],
    rowMillis: new Map(ids.flatMap((id, voter) => (voter === leader ? [] : [[id, row[voter] ?? 0]]))),
    unreachable: [],
    cooldownRemainingMillis: 0,
    rttThresholdMillis: 100
  })
  return verdict._tag === "Transfer" ? ids.indexOf(verdict.target) : undefined
}
