/** Gives a plan a short id, by which two machines can tell that they made the same plan. */
import type { DimensionBalance, ShardDrop } from "../model/plan.ts"
import type { Schedule } from "../schedule/schedule.ts"

/** FNV-1a over what the plan starts from and what it moves, as 16 hex digits. */
export const planId = (
  balance: ReadonlyArray<DimensionBalance>,
  schedule?: Schedule,
  drops: ReadonlyArray<ShardDrop> = []
): string => {
  const form = new DataView(new ArrayBuffer(8))
  let low = 0x811c9dc5
  let high = 0x050c5d1f
  const add = (value: number): void => {
    low = Math.imul(low ^ value, 0x01000193)
    high = Math.imul(high ^ value ^ (low >>> 15), 0x01000193)
  }
  for (const { before, bound } of balance) {
    for (const ratio of [before, bound]) {
      form.setFloat64(0, ratio)
      add(form.getInt32(0))
      add(form.getInt32(4))
    }
  }
  if (schedule !== undefined) {
    const { moves, order, wave } = schedule
    for (const index of order) {
      add(moves.shard[index]!)
      add(moves.from[index]!)
      add(moves.to[index]!)
      add(wave[index]!)
    }
  }
  for (const { node, shard } of drops) {
    add(shard)
    for (const letter of node) add(letter.codePointAt(0)!)
  }
  return [high, low].map((half) => (half >>> 0).toString(16).padStart(8, "0")).join("")
}
