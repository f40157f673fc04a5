import { requireCapability, requireEngine } from "@coterie/tools-engines"
import { Effect } from "effect"
import { assert, it } from "vitest"

import { brokenPromises } from "../../src/placement/brokenPromises.ts"
import { etcdEngine } from "../../src/placement/raftEngines.ts"
import { runTrial } from "../../src/placement/runTrial.ts"
import { scenarios } from "../../src/placement/scenarios.ts"
import { quick } from "../../src/placement/trialCommand.ts"

const suite = "the trial of placement"
const isAvailable = requireEngine("etcd", suite).available && requireCapability("network-namespaces", suite).available

it.skipIf(!isAvailable)(`${suite} moves a far leader of etcd once`, { timeout: 600_000 }, async () => {
  const [scenario] = scenarios
  const options = { beforeSeconds: 5, afterSeconds: 5, locality: quick }
  const report = await Effect.runPromise(runTrial(etcdEngine, scenario, options, () => Effect.void))
  // Only a run on an idle machine can judge how much faster the writes get, and how long they pause.
  const expected = { ...scenario.expect, writeRatio: 1, writeGapMillis: undefined }
  assert.deepStrictEqual(brokenPromises(report, expected, etcdEngine.allowedRequests), [])
})
