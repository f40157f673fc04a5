import { requireEngine } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { chaosTrial } from "../../../src/valkey/chaos/chaosTrial.ts"

const seed = 1

it.live.skipIf(!requireEngine("valkey", "the chaos trial").available)(
  "agents do no harm to a nearly full Valkey Cluster under seeded faults",
  () =>
    Effect.gen(function* () {
      const results = yield* chaosTrial("valkey", [seed])
      // Speed is judged by the trial on an idle machine, not beside other tests.
      const broken = results.broken.filter((line) => !line.includes("too slow:"))
      assert.isEmpty(broken, [`npm run trial:valkey -- --scenario chaos --seed ${seed}`, ...broken].join("\n"))
    }),
  600_000
)
