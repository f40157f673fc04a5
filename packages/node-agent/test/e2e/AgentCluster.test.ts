import { expect, it } from "vitest"

import { agreedLeader } from "./AgentCluster.ts"
import { eventually } from "./AgentProcess.ts"

/** Each round gives the leader and the term that n1 and n2 report. At last they agree. */
const poll = (...rounds) => {
  const agents = new Map(
    ["n1", "n2"].map((self, index) => {
      const reports = rounds.map((round) => round[index])
      const read = async () => {
        const [leader, term] = (reports.shift() ?? "n2 2").split(" ")
        return { self, leader, isLeader: leader === self, term: Number(term) }
      }
      return [self, { read }]
    })
  )
  return eventually(
    () => agreedLeader(agents),
    () => true
  )
}

const handover = ["n1 1", "n2 2"]

it("polls past a handover", () => expect(poll(handover)).resolves.toBe("n2"))

it("does not poll past two leaders of one term", () =>
  expect(poll(["n1 2", "n2 2"])).rejects.toThrow("n2 leads in term 2, beside n1"))

it("does not poll past a leader that outlasts its successor's election", () =>
  expect(poll(handover, handover)).rejects.toThrow("n1 leads in term 1, beside n2"))
