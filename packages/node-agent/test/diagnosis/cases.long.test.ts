/**
 * Each recording of a real engine gives the answer that stands beside it. `npm run trial:diagnosis -- --record PATTERN`
 * records anew, and `npx vitest run packages/node-agent/test/diagnosis -u` rewrites the answers.
 */
import { findingKey } from "@coterie/election/rules"
import { Effect } from "effect"
import { assert, describe, expect, it } from "vitest"

import { answerStop } from "../../src/engines/core/answerStop.ts"
import { sharedRules } from "../../src/runtime/status/knownRules.ts"
import { answerOf, casesOf, edited, findingLines, judge, type Judged, whoMayStop } from "./Suite.ts"
import { suites } from "./suites.ts"

const problemsOf = (findings) =>
  findings.filter(({ level }) => level !== "note").map(({ code, members }) => `${code} ${members.toSorted().join(" ")}`)

for (const suite of suites)
  describe(`${suite.folders.join(" and ")}:`, () => {
    const cases = casesOf(suite)
    const { reorder, withExpiringCertificate, withoutRight = {} } = suite
    const forAll = (what: string, check: (recording, judged: Judged, name: string) => unknown) =>
      it(`in every case, ${what}`, async () => {
        assert.isNotEmpty(cases)
        for (const { name, recording } of cases) await check(recording, await judge(suite, recording), name)
      })

    for (const { expected, name, recording } of cases)
      it(`case ${name}`, async () => expect(answerOf(await judge(suite, recording))).toMatchFileSnapshot(expected))

    it("has a case for every rule, and a rule for every finding", async () => {
      const judged = await Promise.all(cases.map(({ recording }) => judge(suite, recording)))
      const fired = judged.flatMap(({ reading }) => reading.findings.map(({ code }) => code))
      const declared = (await Effect.runPromise(suite.kind.diagnosis)).rules.map(({ code }) => code)
      const borrowed = declared.filter((code) => suite.borrows?.test(code) === true)
      const covered = [...fired.filter((code) => !/^(check|engine)\./.test(code)), ...borrowed]
      assert.sameMembers([...new Set(covered)], declared)
    })

    forAll("merges no findings that say different things", (_, { reading }, name) => {
      const ofRules = reading.findings.filter(({ explains }) => explains !== undefined)
      for (const same of Map.groupBy(ofRules, findingKey).values())
        assert.deepStrictEqual([...new Set(same.map(({ summary }) => summary))], [same[0].summary], name)
    })

    forAll("lets nobody else stop when findings are muted", async (recording, judged, name) => {
      const codes = [...judged.reading.findings, ...judged.diagnosis.findings].map(({ code }) => code)
      const muted = await judge(suite, recording, codes)
      assert.isAtLeast(muted.diagnosis.muted.length, judged.diagnosis.findings.length, name)
      assert.deepStrictEqual(whoMayStop(muted), whoMayStop(judged), name)
    })

    if (reorder !== undefined)
      forAll("gives the same answer in any order of the members", async (recording, judged, name) =>
        assert.strictEqual(answerOf(await judge(suite, edited(recording, reorder))), answerOf(judged), name)
      )

    if (withExpiringCertificate !== undefined)
      forAll("loses no finding to a certificate that expires soon", async (recording, judged, name) => {
        for (const member of judged.reading.members) {
          const after = await judge(suite, edited(recording, withExpiringCertificate(member.name)))
          assert.includeMembers([...findingLines(after)], [...findingLines(judged)], `${name}, ${member.name}`)
        }
      })

    for (const [right, edit] of Object.entries(withoutRight))
      forAll(
        `finds no more problems without ${right}, and a yes says what it could not read`,
        async (recording, judged, name) => {
          const without = edited(recording, edit)
          if (JSON.stringify(without) === JSON.stringify(recording)) return
          const after = await judge(suite, without)
          // A consequence may come to light in place of a cause that only this right reveals. Muting shows all consequences.
          const codes = [...sharedRules, ...judged.reading.findings, ...judged.diagnosis.findings].map(
            ({ code }) => code
          )
          const { muted } = (await judge(suite, recording, codes)).diagnosis
          assert.includeMembers(
            problemsOf([...muted, ...judged.diagnosis.findings]),
            problemsOf(after.diagnosis.findings),
            name
          )
          for (const node of whoMayStop(after)) {
            const answer = answerStop([{ name, reading: after.reading }], {
              nodes: [node],
              hosts: [],
              zones: []
            })
            assert.isNotEmpty(
              answer.unchecked.filter(({ isLimit }) => isLimit !== true),
              name
            )
          }
        }
      )
  })
