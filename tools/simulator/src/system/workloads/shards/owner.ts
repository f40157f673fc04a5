/** The user's code at the owner of a shard: its work, its handlers and its state. */
import type { OwnedShard, OwnedShardWithState, StateOptions } from "@coterie/rebalancer/runShards"

import { drawManner, endAs, linger, passes, UserError } from "../misbehave.ts"
import type { Answer, Copy, Member, Question } from "./Member.ts"

type Owned = OwnedShard<Question, Answer> & Partial<OwnedShardWithState<Copy, Question, Answer>>

/** The option `run`. It throws only before it has started, because work that starts again repeats its token. */
export const runShard = async (member: Member, shard: number, owned: Owned): Promise<void> => {
  const { process, record } = member
  const { check, signal, state, token } = owned
  const manner = drawManner(process, member.badShare)
  if (manner === "throws") {
    record({ _tag: "Threw", shard, token })
    throw new UserError("the work fails")
  }
  const handled = (id: string) => record({ _tag: "Handled", id, shard, token, isOwner: passes(check) })
  record({ _tag: "Started", shard, token, position: state?.length, isOwner: passes(check) })
  const earlier = member.probes.get(shard) ?? []
  for (const probe of earlier) probe()
  member.probes.set(shard, [...earlier.slice(-3), () => handled("probe")])
  signal.addEventListener("abort", () => record({ _tag: "Ended", shard, token }))
  owned.answer(({ question }) => {
    handled(question.id)
    return answer(member, shard, owned, question)
  })
  serveStreams(member, shard, owned)
  await process.sleep(Infinity, signal)
  if (member.hasState && process.random.chance(0.5)) void writeLate(member, shard, token)
  await endAs(manner, process, member.handOverMillis)
}

/** Goes on writing while the next owner starts, until the database refuses the token. */
const writeLate = async ({ ledger, process, record }: Member, shard: number, token: number): Promise<void> => {
  for (let count = 1; count <= 30; count++) {
    const id = `late-${process.name}-${shard}-${token}-${count}`
    const position = await ledger.append(process, { shard, token, id }).catch(() => undefined)
    if (position === undefined) return
    record({ _tag: "Committed", id, shard, token, position })
  }
}

/** Neither `check()` nor the signal guards a write: only the token does. */
const answer = async (member: Member, shard: number, owned: Owned, { id, kind }: Question): Promise<Answer> => {
  const { ledger, process, record } = member
  const { catchUp, token } = owned
  if (kind === "throw") throw new UserError(id)
  if (kind === "hang") await process.sleep(Infinity)
  if (kind === "unsendable") return { id, method: () => {} } as Answer
  if (kind === "read") return { id }
  if (kind === "lateWrite") await process.sleep(process.random.between(0, member.leaseMillis / 2))
  const position = await ledger.append(process, { shard, token, id }).catch(() => undefined)
  if (position === undefined) throw new UserError(id)
  if (catchUp === undefined) return { id }
  record({ _tag: "Committed", id, shard, token, position })
  return { id, position: await catchUp().catch(() => Promise.reject(new UserError(id))) }
}

/**
 * A stream that resumes yields the ticks of the true clock: all owners agree on them, as on a committed log. Others
 * count from 1.
 */
const serveStreams = ({ leaseMillis, process, record }: Member, shard: number, { stream, token }: Owned): void =>
  stream(async function* ({ last, question: { id, kind }, resume, signal }) {
    const { timeline } = process.world
    const tickMillis = leaseMillis / 4
    record({ _tag: "Serving", id, shard, token })
    try {
      const current = Math.floor(timeline.now / tickMillis)
      const first = kind === "resuming" ? (last ?? resume({ id, position: current })).position : current
      for (let tick = (first ?? 0) + 1; ; tick++) {
        if (timeline.now < tick * tickMillis) await process.sleep(tick * tickMillis - timeline.now, signal)
        if (signal.aborted) return
        yield { id, position: kind === "resuming" ? tick : tick - current }
      }
    } finally {
      record({ _tag: "Served", id, token })
    }
  })

/** The option `state`. */
export const stateOf = (member: Member): StateOptions<Copy, string, Readonly<Copy> & { readonly id: string }> => {
  const { badShare, handOverMillis, ledger, process } = member
  const misbehave = (share: number) => endAs(drawManner(process, share), process, handOverMillis)
  /**
   * A load or a catch-up may take any time, so Coterie cannot tell one that hangs from one that is slow. The manual
   * says that they must finish.
   */
  const misbehaveForAWhile = (share = badShare) => Promise.race([misbehave(share), process.sleep(4 * handOverMillis)])
  return {
    open: async (shard) => {
      await misbehaveForAWhile()
      return { shard, length: await linger(process, ledger.length(process, shard)), isClosed: false }
    },
    catchUp: async (copy, shard) => {
      const length = await linger(process, ledger.length(process, shard))
      // Writes commit during a slow catch-up. A read that joins it, or takes its end for its start, misses them.
      if (process.random.chance(0.1)) await process.sleep(process.random.between(0, member.leaseMillis / 6))
      const beganMillis = process.awakeMillis
      await misbehaveForAWhile(badShare / 20)
      if (process.awakeMillis - beganMillis > 3 * handOverMillis)
        process.world.log(process.name, "ends a catch-up that has stalled")
      copy.length = Math.max(copy.length, length)
      return copy.length
    },
    fence: async (shard, token) => {
      await misbehaveForAWhile()
      await ledger.fence(process, shard, token)
    },
    read: (copy, { question }) => ({ ...copy, id: question }),
    close: (copy) => {
      copy.isClosed = true
      return misbehave(badShare)
    }
  }
}
