/** A node that the others have left out of their cluster. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { clusterView } from "../../../../src/engines/raft/core/clusterView.ts"
import { guessOrigins } from "../../../../src/engines/rqlite/core/guessOrigins.ts"
import { judgeRqlite } from "../../../../src/engines/rqlite/core/judgeRqlite.ts"
import { stateOf } from "../../../../src/engines/rqlite/core/stateOf.ts"
import { decodeCounters, decodeStatus } from "../../../../src/engines/rqlite/replies.ts"
import { recorded, resolved, surveyOf } from "../../../support/inspections.ts"

const [status, , vars] = recorded("rqlite-8")
const members = [1, 2, 3].map((n) => ({
  id: `n${n}`,
  name: `n${n}`,
  isVoter: true,
  peerAddress: `10.0.0.${n}:4002`,
  origin: `http://10.0.0.${n}:4001`
}))
const joinFlags = `-join ${members.map(({ peerAddress }) => peerAddress).join()}`
const counters = { ...Effect.runSync(decodeCounters(vars)), joinFlags }
const recordedState = stateOf(Effect.runSync(decodeStatus("", status)), undefined, counters)

/** n1 and n2 list only each other, and n3 still lists all. */
const split = (asked: typeof members, leader: string | undefined) =>
  surveyOf(
    asked,
    ({ id, peerAddress }) => ({
      ...recordedState,
      id,
      peerAddress,
      ...(id === "n3" ? { members, leader: undefined } : { members: members.slice(0, 2), leader })
    }),
    {}
  )

const summaries = (survey: ReturnType<typeof split>) =>
  resolved(judgeRqlite("default", survey)).findings.map(({ summary }) => summary)

it("asks the host that only -join names, and accepts a node there that lists a member", () =>
  assert.deepStrictEqual(
    [...guessOrigins(clusterView(split(members.slice(0, 2), "n1")))],
    [["http://10.0.0.3:4001", "10.0.0.2:4002"]]
  ))

it("names that node at the URL of a member", () =>
  assert.include(
    summaries(split(members, "n1")),
    "the node at http://10.0.0.3:4001 runs, but is not a member of the cluster of n1 and n2"
  ))

it("says why that node and one member elect no leader", () =>
  assert.include(
    summaries(split([members[2], members[0]], undefined)),
    "n1 does not list n3 as a member, so they elect no leader together"
  ))
