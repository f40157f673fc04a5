/** Runs one scenario with one strategy and one seed. */
import type { ContenderTiming } from "@coterie/election/-/src/strategies/lease/core/leaseContenderState.ts"
import type { LeaseMessage } from "@coterie/election/-/src/strategies/leasedQuorum/core/leaseMessages.ts"
import type { LeasedQuorumTiming } from "@coterie/election/internal/core/leasedQuorumState"

import { calm } from "../faults.ts"
import { World } from "../World.ts"
import { type Naming, watchAgreement } from "./agreement.ts"
import type { Contender } from "./Contender.ts"
import type { Invariant, LeadingUntil } from "./invariants.ts"
import { LeasedContender } from "./leasedContender.ts"
import { LeaseRecord } from "./leaseRecord.ts"
import { Machines } from "./Machines.ts"
import { type ElectionMeasure, measureElection } from "./measure.ts"
import type { Scenario } from "./scenarios.ts"
import { StoreContender, storeId, type StoreMessage, StoreSeat } from "./storeContender.ts"

/** Timing of all strategies. */
export type SimulatedTiming = LeasedQuorumTiming & ContenderTiming

/** The seed system's timing; all strategies use it. */
export const timing: SimulatedTiming = {
  heartbeatMillis: 1000,
  deadAfterMillis: 4000,
  leaseMillis: 4000,
  guardMillis: 200,
  deferMillis: 500,
  cooldownMillis: 120_000,
  reserveMillis: 2000,
  drainMillis: 10_000,
  ttlMillis: 4000,
  drift: 0.025,
  pollMillis: 1000
}

/** The strategies that run in the world: `LeasedQuorumElection`, and `LeaseElection` over a store. */
export const strategies = ["leased", "lease"] as const

/** A strategy that runs in the world. */
export type Strategy = (typeof strategies)[number]

/** One run. */
export interface ElectionRun {
  readonly strategy: Strategy
  readonly scenario: Scenario
  readonly nodes: number
  readonly seed: number
  /** Changes to the timing, to see what a broken rule does. The clocks' rates stay within what the default guard covers. */
  readonly timing?: Partial<SimulatedTiming>
  /** The list of voters that a node of the leased strategy has after so many starts; default all members, always. */
  readonly voters?: (id: string, starts: number) => ReadonlyArray<string>
  /**
   * Whether a process of the leased strategy cannot be told from another with its id. That exposes faults which run ids
   * would hide. Default false.
   */
  readonly nameless?: boolean
  /** Whether the terms of the leased strategy follow the clock, as the product's do. Default false. */
  readonly followsClock?: boolean
  /** Plants a false proof of death: see `MachinesOptions`. */
  readonly trustsTimeouts?: boolean
}

/** A restarted voter waits out a lease, and so may a leader whose work is slow to stop; several may follow each other. */
const leasedGraceMillis = 30_000

/** Most nodes of a run: one letter each. */
export const nodesMax = 26

/** Runs a scenario and says what it showed. */
export const runElection = ({ nodes, scenario, seed, strategy, ...changed }: ElectionRun): ElectionMeasure => {
  const common = {
    seed,
    members: "abcdefghijklmnopqrstuvwxyz".slice(0, nodes).split(""),
    link: calm,
    clockSkew: timing.guardMillis / timing.leaseMillis / 2
  }
  const used = { ...timing, ...changed.timing }
  const working = { timing: used, stopMillisMax: scenario.stopMillisMax }
  const starts = new Map<string, number>()
  const { trustsTimeouts } = changed
  const placing = { seed, count: scenario.machines, leaseMillis: used.leaseMillis, trustsTimeouts }
  switch (strategy) {
    case "leased": {
      const machines = new Machines(placing, () => world.now)
      const disks = changed.followsClock === true ? { files: [] } : {}
      const world: World<LeaseMessage, LeasedContender> = new World({
        ...common,
        start: (context, now) => {
          const count = (starts.get(context.id) ?? 0) + 1
          starts.set(context.id, count)
          const voters = changed.voters?.(context.id, count)
          const nameless = changed.nameless ?? false
          return new LeasedContender(context, now, {
            ...working,
            ...disks,
            nameless,
            ...(voters === undefined ? {} : { voters }),
            ...(!nameless && { process: machines.start(context.id) }),
            report: (proof) => tellVoters(world, context.id, proof)
          })
        }
      })
      return agreeing(world, scenario, leasedGraceMillis)
    }
    case "lease": {
      const machines = new Machines(placing, () => world.now)
      const record = new LeaseRecord(machines.dead)
      const world: World<StoreMessage, StoreContender | StoreSeat> = new World({
        ...common,
        bystanders: [storeId],
        start: (context, now) =>
          context.id === storeId
            ? new StoreSeat(context, record, () => world.now)
            : new StoreContender(context, now, { ...working, process: machines.start(context.id) })
      })
      world.start(storeId)
      return measured(world, scenario, [record.leadsByTheLease(), record.takenOverWhenExpired()])
    }
  }
}

const tellVoters = (world: World<LeaseMessage, LeasedContender>, from: string, proof: string): void => {
  for (const { id } of world.seats)
    for (const delay of id === from ? [0] : world.network.deliveries(from, id))
      world.at(world.now + delay, () => world.tell(id, (node, now) => node.hearDeath(now, proof)))
}

const agreeing = <M, N extends Naming<M>>(
  world: World<M, N>,
  scenario: Scenario,
  graceMillis: number
): ElectionMeasure => {
  const disagreement = watchAgreement(world, graceMillis)
  return { ...measured(world, scenario), disagreement: disagreement() }
}

const measured = <M, N extends Contender<M>>(
  world: World<M, N>,
  scenario: Scenario,
  invariants: ReadonlyArray<Invariant<LeadingUntil>> = []
): ElectionMeasure => {
  const result = measureElection(world, scenario, invariants)
  scenario.inject(world)
  world.run(scenario.durationMillis)
  return result()
}
