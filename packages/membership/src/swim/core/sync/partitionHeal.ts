/**
 * Reconnects to the rest of the cluster after a partition in which each side declared the other dead, and to seeds that
 * started late.
 */
import type { SwimState, Step } from "../swimState.ts"
import { pickSlots, recordAt, reportedAs, slotOf } from "../table/memberTable.ts"
import { openSync } from "./exchanges.ts"

/** Tries a push/pull with a random dead member. The probability is the ratio of dead to present members. */
export const onHealDue = (step: Step): void => {
  const { nowMillis, random, state } = step
  const { options, table } = state
  state.due.heal = nowMillis + options.healIntervalMillis
  if (state.phase !== "member" || random() >= table.dead / table.present) return
  const [slot] = pickSlots(
    table,
    1,
    random,
    (candidate) => reportedAs(table, candidate) === "dead" && recordAt(table, candidate) !== undefined
  )
  const lost = slot === undefined ? undefined : table.records[slot]
  if (lost !== undefined) openSync(step, lost.address, "heal")
}

/** How many members, on average, contact a seed that is a DNS name in one interval. */
const contactsPerName = 8

/**
 * Tries a push/pull with a seed that is not known to be alive. A seed that is a DNS name is also tried occasionally
 * while it is alive, because its other addresses may have formed a separate cluster.
 */
export const onSeedsDue = (step: Step): void => {
  const { nowMillis, random, state } = step
  state.due.seeds = nowMillis + state.options.seedIntervalMillis
  if (state.phase !== "member") return
  const wanted = state.joining.seeds.filter((seed) => {
    const address = aliveAddressOf(state, seed)
    return address === undefined || (address !== seed && random() < contactsPerName / state.table.present)
  })
  const seed = wanted[Math.floor(random() * wanted.length)]
  if (seed !== undefined) openSync(step, seed, "seed")
}

/** The address of the member that last answered for the seed, while that member is alive. */
const aliveAddressOf = ({ self, sync, table }: SwimState, seed: string): string | undefined => {
  if (seed === self.address) return seed
  const id = sync.seedIds.get(seed)
  const slot = id === undefined ? undefined : slotOf(table, id)
  return slot !== undefined && reportedAs(table, slot) === "alive" ? recordAt(table, slot)?.address : undefined
}
