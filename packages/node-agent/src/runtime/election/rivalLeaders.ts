/** Finds agents that lead at the same time. It asks them, and so works under any strategy. */
import { Membership, PeerCall } from "@coterie/membership"
import { Effect, Schema } from "effect"

import { hasVote } from "../../config/voters.ts"
import { gather, livingAgents } from "../../peers/gather.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { twoLeaders } from "../status/core/rules.ts"
import { Status } from "../status/Status.ts"
import { AgentElection } from "./AgentElection.ts"

const leadsCall = PeerCall.make({ name: "leader.leads", reply: Schema.Boolean, timeout: "1 second" })

/** Reports them in the status, and answers the other agents until the scope closes. */
export const reportRivalLeaders = Effect.gen(function* () {
  const { election } = yield* AgentElection
  const { agents, calls } = yield* PeerNetwork
  const { members } = yield* Membership
  if (election === undefined) return
  yield* leadsCall.serve(calls, () => election.isLeader)

  const leadersAmong = (ids: ReadonlyArray<string>) =>
    Effect.map(
      gather(ids, (id) => (id === election.self ? election.isLeader : leadsCall.call(calls, id, undefined))),
      ({ answers }) => answers.flatMap(({ agent, value }) => (value ? [agent] : []))
    )
  const read = Effect.gen(function* () {
    const config = agents.config()
    const alive = (yield* members).filter(({ state }) => state === "alive")
    const first = yield* leadersAmong(livingAgents(alive).filter((id) => hasVote(config, id)))
    // During a handover, the old leader may have responded before it and the new one after it.
    const leaders = first.length > 1 ? yield* leadersAmong(first) : first
    return { findings: twoLeaders.find({ leaders }) }
  })
  yield* (yield* Status).reportFindings("agents.leaders", {
    read,
    // Only a leader asks in the background, so the calls grow with the number of voters and not with its square.
    watch: (report) =>
      Effect.forever(
        Effect.gen(function* () {
          const isUnconfirmed = yield* report((yield* election.isLeader) ? yield* read : { findings: [] })
          yield* Effect.sleep(isUnconfirmed ? "1 second" : "30 seconds")
        })
      )
  })
})
