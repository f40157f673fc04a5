/** What is wrong around this agent: one sentence for each trouble, with what to do. `coterie status`, events and logs tell the same. */
import { Effect } from "effect"

import type { AgentBlocks } from "./AgentBlocks.ts"
import { hasVote } from "./config/voters.ts"
import { judge, type LostMajority, type Situation } from "./core/store/verdict.ts"
import { quorumNow } from "./quorumNow.ts"

type Blocks = AgentBlocks["Service"]

/** The troubles, the worst first; empty when all is well. */
export const findTroubles = Effect.fn("findTroubles")(function* (blocks: Blocks) {
  return yield* troublesIn(blocks, yield* blocks.store?.situation ?? Effect.succeed(nothingSeen))
})

/** The troubles, if the store is in this situation. */
export const troublesIn = Effect.fnUntraced(function* (blocks: Blocks, situation: Situation) {
  const slots = yield* blocks.balance?.trouble ?? Effect.undefined
  return [
    ...judge(situation, yield* lostMajority(blocks, situation)),
    ...(slots === undefined ? [] : [`valkey: ${slots}`])
  ]
})

const nothingSeen: Situation = { sights: [], groups: [], gone: [] }

const lostMajority = Effect.fnUntraced(function* (blocks: Blocks, { gone, sights }: Situation) {
  const { config, election, membership } = blocks
  // Who is not let in, or votes under another name, has no majority for that reason.
  const isOutside = sights.some(({ outsiders = [] }) =>
    outsiders.some(({ id, instead }) => id === membership.self || instead === membership.self)
  )
  if (election === undefined || isOutside) return undefined
  const quorum = yield* quorumNow(election, blocks)
  if (quorum.present) return undefined
  const missing = gone.map(({ id }) => id).filter((id) => hasVote(config, id))
  return { alive: quorum.alive, needed: quorum.needed, missing } satisfies LostMajority
})
