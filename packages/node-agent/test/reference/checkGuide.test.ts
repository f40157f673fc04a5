/** The manual's example of `coterie check` is the output for a recording of a real cluster. */
import { readFileSync } from "node:fs"
import { join } from "node:path"

import { expect, it } from "@effect/vitest"
import { Effect } from "effect"

import { runCommand } from "../cli/localityFleet.ts"

it("the guide shows what check prints", async () => {
  const recording = join(import.meta.dirname, "../diagnosis/testdata/etcd/follower-cut-from-its-peers.json")
  const { out } = await Effect.runPromise(runCommand(["check", "--from", recording]))
  const guide = readFileSync(join(import.meta.dirname, "../../../../docs/operators/check.md"), "utf8")
  expect(/^```text\n([^`]+)\n```/m.exec(guide)?.[1]).toBe(out)
})
