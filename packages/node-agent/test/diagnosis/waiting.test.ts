/** Advice to wait for a failover has a deadline. */
import { assert, it } from "vitest"

import { sentinelSuite } from "./engines/sentinel.ts"
import { casesOf, edited, judge } from "./Suite.ts"

it.each([
  [1000, /^wait up to 18 s: /],
  [16_000, /^the Sentinels have not failed it over in time/]
])("%i ms after the Sentinels marked their primary down, the advice is %s", async (downMillis, advice) => {
  const { recording } = casesOf(sentinelSuite).find(({ name }) => name === "sentinel/healthy")
  const lost = edited(recording, ({ sentinels, servers }) => {
    const primaries = sentinels.map(({ answer }) => answer.watches[0].primary)
    for (const primary of primaries) Object.assign(primary, { flags: ["s_down"], downMillis })
    const server = servers.find(({ address }) => address === primaries[0].address)
    Object.assign(server, { answer: null, failure: { cause: "refused", detail: "" } })
  })
  assert.match((await judge(sentinelSuite, lost)).diagnosis.findings[0].remedy, advice)
})
