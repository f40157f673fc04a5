import type { EngineReading } from "@coterie/election"
import * as fc from "fast-check"
import { assert, describe, it } from "vitest"

import { sentencesOf } from "../../../../../src/core/sentencesOf.ts"
import { diagnose } from "../../../../../src/engines/core/diagnose.ts"
import { rearrange } from "../../../../../src/engines/valkey/health/core/rearrange.ts"

/** For each shard the addresses of its servers, the primary first. An address is its server's id too. */
type Layout = ReadonlyArray<ReadonlyArray<string>>

const copyAt = (member: string) => ({ member, canLead: true, state: "current" }) as const

const readingOf = (layout: Layout, drained = ""): EngineReading => {
  const candidates = layout.flat().filter((name) => name !== drained)
  const primaries = layout.map(([primary]) => copyAt(primary))
  return {
    members: layout.flat().map((name) => ({ name, address: name, aliases: [name] })),
    groups: [
      ...layout.map((servers, index) => ({
        kind: "shard",
        name: `${index}`,
        rule: "promotion" as const,
        leader: servers[0],
        copies: servers.map(copyAt),
        candidates
      })),
      { kind: "vote", name: "", rule: "vote", copies: primaries, candidates }
    ],
    findings: [],
    unchecked: []
  }
}

const problemsOf = (reading: EngineReading) =>
  diagnose(reading, { rearrange }).findings.filter(({ level }) => level !== "note")

/** What the servers would do on these commands. */
const after = (first: Layout, command: string): Layout =>
  [...command.matchAll(/-h (\S+) -p (\d+) CLUSTER (?:FAILOVER|REPLICATE (\S+))/g)].reduce(
    (layout, [, host, port, primary]: Array<string | undefined>) => {
      const server = `${host}:${port}`
      assert.notInclude(
        layout.map(([own]) => own),
        server,
        "only a replica takes these commands"
      )
      return layout.map((servers) => {
        const others = servers.filter((other) => other !== server)
        if (primary === undefined) return servers.includes(server) ? [server].concat(others) : servers
        return servers[0] === primary ? others.concat(server) : others
      })
    },
    first
  )

describe("the cure of a bad layout", () => {
  const twoOnOneHost = [
    ["x:1", "y:2"],
    ["x:3", "z:4"],
    ["z:5", "y:6"]
  ]

  it("is one failover where that is enough", () =>
    assert.strictEqual(problemsOf(readingOf(twoOnOneHost))[0].command, "valkey-cli -h y -p 2 CLUSTER FAILOVER"))

  it("promotes no drained replica", () => {
    const command = String(problemsOf(readingOf(twoOnOneHost, "y:2"))[0].command)
    assert.notInclude(command, "-h y -p 2 CLUSTER")
    assert.isEmpty(problemsOf(readingOf(after(twoOnOneHost, command))))
  })

  it("moves the replica beside its primary first, waits for its copy, and stops at a refusal", () =>
    assert.match(
      problemsOf(
        readingOf([
          ["x:1", "y:2"],
          ["y:3", "x:4"],
          ["z:5", "z:6"]
        ])
      )[0].command,
      /^valkey-cli -e -h z -p 6 CLUSTER REPLICATE x:1 && until .*-h z -p 6 .*done && valkey-cli -e -h y -p 2 CLUSTER REPLICATE z:5 /
    ))

  it("is printed once, though it cures several hosts", () => {
    const layout = ["x", "y", "z"].map((host) => [`${host}:1`, `${host}:2`])
    const [first, ...others] = sentencesOf(problemsOf(readingOf(layout))).problems
    assert.include(first, "CLUSTER REPLICATE")
    assert.lengthOf(others, 2)
    for (const other of others) assert.match(other, /^the loss of host [^;]*; the commands for host x fix this too$/)
  })

  it("has no command while a copy is not current", () => {
    const reading = readingOf(twoOnOneHost)
    Object.assign(reading.groups[2].copies[1], { state: "behind" })
    assert.isUndefined(problemsOf(reading)[0].command)
  })

  it("leaves no problem, however the servers lie on equal hosts", async () => {
    const sizes = fc.constantFrom([3, 2, 3], [3, 2, 2], [4, 2, 4], [3, 3, 3], [6, 2, 3], [5, 2, 5], [6, 2, 4])
    const layouts = sizes.chain(([shards, copies, hosts]) => {
      const servers = Array.from({ length: shards * copies }, (_, index) => `h${index % hosts}:${index}`)
      return fc
        .shuffledSubarray(servers, { minLength: servers.length })
        .map((all) => Array.from({ length: shards }, (_, index) => all.slice(index * copies, (index + 1) * copies)))
    })
    await fc.assert(
      fc.property(layouts, (layout) => {
        const problems = problemsOf(readingOf(layout))
        for (const { command = problems[0].command } of problems) {
          const cured = after(layout, command ?? assert.fail("no command"))
          assert.isEmpty(problemsOf(readingOf(cured)))
          assert.isTrue(cured.every(({ length }) => length === layout[0].length))
        }
      }),
      { numRuns: 300 }
    )
  })
})
