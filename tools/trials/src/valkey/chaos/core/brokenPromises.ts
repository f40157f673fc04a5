/** The checker of the chaos trial: what a history shows that must not happen, and what it lacks to prove anything. */
import type { DrainOrder, History, Job, Order } from "./History.ts"
import { noShard } from "./script.ts"

/** A job that was decided just before an order may reach its server this long after the order's answer. */
const graceMillis = 1000

/** Time within which `status` must name a stuck move. */
const namedMillisMax = 10_000

/** Most ranges that the slot map may have. Every client loads it, at about 100 bytes a range. */
const rangesMax = 200

/**
 * A drain must be carried out if it fills no target beyond this: the agents' reserve of 10 %, and 5 % for their
 * estimates.
 */
const fillThatFits = 0.85

/** The part of `maxmemory` that a server may use without any keys. It does not move with the slots. */
const overheadMax = 0.1

/** One sentence for each broken promise; none for a run that passes. */
export const brokenPromises = (history: History): ReadonlyArray<string> =>
  [harm, unwantedJobs, emptiedWithoutDrain, wrongDrains, wrongFailovers, hiddenProblems, vacuity].flatMap((check) =>
    check(history).filter((sentence) => sentence !== false)
  )

type Check = (history: History) => ReadonlyArray<string | false>

const harm: Check = ({ evictedKeys, writes, ...history }) => [
  evictedKeys > 0 && `${evictedKeys} keys were evicted`,
  writes.refused > 0 && `${writes.refused} writes were refused for memory`,
  writes.lost > 0 && `${writes.lost} acknowledged writes were lost`,
  writes.lacking > 0 && `${writes.lacking} calls failed for a function that their primary lacked`,
  history.jobs.some(({ to }) => to === noShard) && "a future replica was given slots",
  ...history.missed,
  writes.keysDamaged > 0 && `${writes.keysDamaged} keys are gone or have another size`,
  history.rangesMax > rangesMax && `the slot map grew to ${history.rangesMax} ranges, more than ${rangesMax}`
]

/** In a pause only a drain is a reason for a job, and a drain ends every reason to fill its shard. */
const unwantedJobs: Check = ({ jobs, orders }) =>
  jobs.map((job) => {
    if (drainsOf(orders, job.to).some((drain) => surelyBeganIn(job, drain)))
      return `${describe(job)}, while shard ${job.to} was draining`
    return (
      pausesOf(orders).some((pause) => surelyBeganIn(job, pause)) &&
      !mayServeDrain(job, orders) &&
      `${describe(job)}, in a pause, while shard ${job.from} was not draining`
    )
  })

/** Outside a pause, balancing may take slots from any shard. But only a drain takes the last one. */
const emptiedWithoutDrain: Check = ({ emptied, jobs, orders }) =>
  emptied.map(({ at, shard }) => {
    const last = jobs.findLast(({ from, unlistedAt }) => from === shard && unlistedAt <= at)
    return (
      (last === undefined || !mayServeDrain(last, orders)) &&
      `shard ${shard} lost its last slot at ${seconds(at)}, while it was not draining`
    )
  })

const wrongDrains: Check = ({ orders, unfinished }) => [
  ...orders
    .filter((order) => order._tag === "Drain")
    .map((drain) => {
      const name = `the drain of shard ${drain.shard} at ${seconds(drain.askedAt)}`
      return drain.refusal === undefined
        ? drain.fill - overheadMax > roomBelow(1, drain) && `${name} cannot fit, and was accepted`
        : drain.fill <= roomBelow(fillThatFits, drain) && `${name} fits, and was refused: ${drain.refusal}`
    }),
  ...unfinished.map(
    ({ shard, slotsLeft }) => `the drain of shard ${shard} was accepted, and left ${slotsLeft} slots there`
  )
]

/** The agents look every 2 s, so they may miss a failover in a shard that is gone right after it. */
const recordedWithinMillis = 5000

const wrongFailovers: Check = ({ emptied, jobs, orders, promotions, recorded }) =>
  promotions.map((promotion, index) => {
    const { address, seenAt, shard, unseenAt } = promotion
    const name = `the failover to ${address} at ${seconds(seenAt)}`
    const earlier = promotions.slice(0, index).filter((other) => other.address === address).length
    const record = recorded.filter((other) => other.address === address)[earlier]
    if (record === undefined)
      return (
        !emptied.some((gone) => gone.shard === shard && gone.at < seenAt + recordedWithinMillis) &&
        `${name} is not in the agents' history`
      )
    if (record.cause === undefined) return false
    if (jobs.some(({ listedAt, runningAt = 0 }) => listedAt < unseenAt && seenAt < runningAt))
      return `the agents started ${name} while slots were moving`
    return (
      record.cause === "locality" &&
      pausesOf(orders).some((pause) => surelyBeganIn({ unlistedAt: unseenAt, listedAt: seenAt }, pause)) &&
      `the agents started ${name} in a pause`
    )
  })

const hiddenProblems: Check = ({ stuck }) =>
  stuck.flatMap(({ isStillNamed, namedAfterMillis, right }) => [
    namedAfterMillis === undefined
      ? `status did not name the missing right ${right} at every agent`
      : namedAfterMillis > namedMillisMax &&
        `too slow: status named the missing right ${right} after ${seconds(namedAfterMillis)}, not within ${seconds(namedMillisMax)}`,
    isStillNamed && `status still names the right ${right}, which was given back`
  ])

const vacuity: Check = ({ emptied, jobs, recorded, stuck, writes }) =>
  [
    writes.acknowledged === 0 && "no write was acknowledged",
    !jobs.some(({ isCompleted }) => isCompleted) && "no slot moved",
    emptied.length === 0 && "no drain finished",
    stuck.length === 0 && "no move was stuck",
    !recorded.some(({ cause }) => cause === "locality") && "placement started no failover"
  ].map((lack) => lack !== false && `the run proves too little: ${lack}`)

/** The time of a drain or a pause: from the order that began it to the order that ended it, if any did. */
interface Period {
  readonly begin: Order
  readonly end: Order | undefined
}

const periods = (
  orders: ReadonlyArray<Order>,
  begins: (order: Order) => boolean,
  ends: (order: Order) => boolean
): ReadonlyArray<Period> =>
  orders.flatMap((begin, index) => (begins(begin) ? [{ begin, end: orders.slice(index).find(ends) }] : []))

const pausesOf = (orders: ReadonlyArray<Order>): ReadonlyArray<Period> =>
  periods(
    orders,
    ({ _tag }) => _tag === "Pause",
    ({ _tag }) => _tag === "Resume"
  )

const drainsOf = (orders: ReadonlyArray<Order>, shard: number): ReadonlyArray<Period> =>
  periods(
    orders,
    (order) => order._tag === "Drain" && order.shard === shard && order.refusal === undefined,
    (order) => order._tag === "Undrain" && order.shard === shard
  )

const surelyBeganIn = (job: Pick<Job, "listedAt" | "unlistedAt">, { begin, end }: Period): boolean =>
  job.unlistedAt > begin.answeredAt + graceMillis && job.listedAt < (end?.askedAt ?? Infinity)

const mayServeDrain = (job: Job, orders: ReadonlyArray<Order>): boolean =>
  drainsOf(orders, job.from).some(
    ({ begin, end }) => job.listedAt >= begin.askedAt && job.unlistedAt <= (end?.answeredAt ?? Infinity) + graceMillis
  )

const roomBelow = (limit: number, { otherFills }: DrainOrder): number =>
  otherFills.reduce((room, fill) => room + Math.max(0, limit - fill), 0)

const describe = ({ from, slots, to, unlistedAt }: Job): string =>
  `a job of ${slots} slots from shard ${from} to shard ${to} began after ${seconds(unlistedAt)}`

const seconds = (millis: number): string => `${(millis / 1000).toFixed(1)} s`
