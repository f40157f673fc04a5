/** The SQL console beside a real Valkey Cluster. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { refusal, rowsOf, startConsole } from "./SqlConsole.ts"
import { addressOf, makes, startFleet } from "./ValkeyFleet.ts"

const [valkey = assert.fail()] = makes

describe.skipIf(!valkey.available)("the SQL console beside Valkey", () => {
  it.live(
    "has all slots, routes keys, and checks drains and pins of slots together",
    () =>
      Effect.gen(function* () {
        const { agent, servers } = yield* startFleet(valkey, { beside: [0, 1, 2], mode: "advise" })
        const primaries = servers.slice(0, 3).map(addressOf)
        const { connected } = yield* Effect.promise(() => startConsole(agent("n1").url))
        yield* Effect.promise(() =>
          connected(async (client) => {
            const rows = (text: string) => rowsOf(client, text)
            assert.deepStrictEqual(
              await rows("SELECT count(*)::int, count(DISTINCT owner)::int FROM slots JOIN servers ON address = owner"),
              [[16_384, 3]]
            )
            const ranges = await rows("SHOW RANGES")
            assert.deepStrictEqual(
              ranges,
              await rows("SELECT 'slot', 'valkey', min(slot), max(slot), owner FROM slots GROUP BY owner ORDER BY 3")
            )
            assert.deepStrictEqual(await rows("SHOW ROUTING '{foo}:1'"), [["slot", "valkey", 12_182, ranges[2]?.[4]]])

            const refused = {
              "DRAIN NODE n1; DRAIN NODE n2; DRAIN NODE n3": "change 3 of 3: n3 cannot be drained: no other primary",
              [`PIN SLOT 5 TO '${primaries[1]}'; DRAIN NODE n2`]: `change 1 of 2: ${primaries[1]} is drained`,
              "PAUSE; PIN SLOT 16384 TO n1": "there is no slot 16384"
            }
            for (const [query, message] of Object.entries(refused))
              assert.include((await refusal(client.query(query))).message, message)
            assert.deepStrictEqual(await rows("TABLE overrides"), [])
            await client.query("DRAIN NODE n1; DRAIN NODE n2; PIN SLOT 5 TO n3")
            await client.query("DRAIN NODE n3; UNDRAIN NODE n1; UNPIN SLOT 5")
            assert.deepStrictEqual(await rows("SELECT action, node FROM overrides"), [
              ["drain", "n2"],
              ["drain", "n3"]
            ])
          })
        )
      }),
    240_000
  )
})
