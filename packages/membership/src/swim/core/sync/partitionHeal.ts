import type { SwimState, Turn } from "../swimState.ts"
import { pickSlots, recordAt, shownAs, slotOf } from "../table/memberTable.ts"
/**
 * Reconnects to the rest of the cluster after a partition in which each side declared the other dead, and to seeds that
 * started late.
 */
import { openSync } from "./exchanges.ts"

/** Now and then tries a dead member: the more there are, the likelier. */
export const onHealDue = (turn: Turn): void => {
  const { nowMillis, random, state } = turn
  const { options, table } = state
  state.due.heal = nowMillis + options.healIntervalMillis
  if (state.phase !== "member" || random() >= table.dead / table.present) return
  const [slot] = pickSlots(
    table,
    1,
    random,
    (candidate) => shownAs(table, candidate) === "dead" && recordAt(table, candidate) !== undefined
  )
  const lost = slot === undefined ? undefined : table.records[slot]
  if (lost !== undefined) openSync(turn, lost.address, "heal")
}

/** How many members of a cluster ask a name again in one interval, on average. */
const askersOfName = 8

/** Tries one seed that is not known to be alive, or a name: its other addresses may have formed a cluster of their own. */
export const onSeedsDue = (turn: Turn): void => {
  const { nowMillis, random, state } = turn
  state.due.seeds = nowMillis + state.options.seedIntervalMillis
  if (state.phase !== "member") return
  const wanted = state.seeds.filter((seed) => {
    const address = livingAddressOf(state, seed)
    return address === undefined || (address !== seed && random() < askersOfName / state.table.present)
  })
  const seed = wanted[Math.floor(random() * wanted.length)]
  if (seed !== undefined) openSync(turn, seed, "seed")
}

/** The address of the member that last answered for the seed, while that member is alive. */
const livingAddressOf = ({ seedIds, self, table }: SwimState, seed: string): string | undefined => {
  if (seed === self.address) return seed
  const id = seedIds.get(seed)
  const slot = id === undefined ? undefined : slotOf(table, id)
  return slot !== undefined && shownAs(table, slot) === "alive" ? recordAt(table, slot)?.address : undefined
}
