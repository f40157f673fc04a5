/** The remedies on a platform, for the recordings of real clusters. */
import { applyRules } from "@coterie/election/rules"
import { assert, it } from "vitest"

import { diagnose } from "../../src/engines/core/diagnose.ts"
import { agentRules } from "../../src/features/groups/core/agentRules.ts"
import { casesOf, judge } from "./Suite.ts"
import { suites } from "./suites.ts"

it.each(["etcd", "rqlite"])("a hosted %s is not started, reconfigured or recovered by hand", async (engine) => {
  const suite = suites.find(({ folders }) => folders.includes(engine))
  const judged = await Promise.all(casesOf(suite).map(({ recording }) => judge(suite, recording)))
  const remedies = (isHosted) =>
    judged
      .flatMap(({ reading }) => diagnose(reading, { isHosted }).findings)
      // A profile cannot have the flag behind this finding.
      .filter(({ code }) => code !== "rqlite.cannotRejoin")
      .map(({ code, command, remedy }) => `${code}: ${remedy} ${command}`)
      .join("\n")
  const byHand =
    /peers\.json|--force-new-cluster|if it exits, read its log|--initial-cluster| -join|member (add|remove|promote|update)|(raise|larger) --quota-backend-bytes|etcdctl .*defrag|move the leadership away|: renew it/
  assert.match(remedies(false), byHand)
  assert.deepStrictEqual(
    [...new Set(remedies(true).split("\n"))].filter((line) => byHand.test(line)),
    []
  )
  assert.include(remedies(true), "only if they are gone for good, run coterie group recover default")
  assert.match(remedies(true), /or rebuild it with coterie group discard default \w/)
})

it("a platform's operator is not sent to backend.url", () => {
  const facts = {
    rejected: [],
    gone: [],
    unread: [
      { agent: "a", cause: "unreachable" },
      { agent: "b", cause: "other" }
    ],
    atOtherCluster: [{ agent: "a", replica: "r" }],
    doubled: [{ decides: "a", idle: ["b"], replica: "r" }]
  }
  const count = (isHosted) =>
    applyRules(agentRules, { ...facts, isHosted }).filter(({ remedy }) => remedy.includes("backend.url")).length
  assert.deepStrictEqual([count(false), count(true)], [4, 0])
})

const held = (member) => (member.silence === undefined ? member : { ...member, hold: "make room" })

it("no recovery is advised for voters that their own hosts hold back", async () => {
  const suite = suites.find(({ folders }) => folders.includes("rqlite"))
  const judged = await Promise.all(casesOf(suite).map(({ recording }) => judge(suite, recording)))
  const remedies = judged
    .filter(({ reading }) => reading.members.some(({ silence }) => silence?.cause === "refused"))
    .flatMap(({ reading }) => diagnose({ ...reading, members: reading.members.map(held) }, { isHosted: true }).findings)
    .flatMap(({ code, remedy }) => (code === "group.noQuorum" ? remedy : []))
  assert.deepStrictEqual([...new Set(remedies)], ["make room"])
})

const onNode = (member) => ({ ...member, node: "n1" })
const onOneNode = ({ reading }) => ({ ...reading, members: reading.members.map(onNode) })

it("nobody is told to start the agent of a stopped replica while that agent is alive", async () => {
  const suite = suites.find(({ folders }) => folders.includes("etcd"))
  const judged = await Promise.all(casesOf(suite).map(({ recording }) => judge(suite, recording)))
  const starts = (living) =>
    judged
      .map(onOneNode)
      .flatMap((reading) => diagnose(reading, { isHosted: true, living }).findings)
      .filter(({ code, remedy = "" }) => !code.endsWith(".isolated") && /^start (its|the) machine/.test(remedy))
      .map(({ code }) => code)
  assert.includeMembers(starts([]), ["member.silent", "group.noQuorum"])
  assert.deepStrictEqual(starts(["n1"]), [])
})
