/** The page's files from source, without a browser. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, References } from "effect"
import { HttpServerResponse } from "effect/http"

import { ApiServer, defineFeature, makeAgent, servePlain } from "../../src/compose.ts"
import { ui } from "../../src/features/ui/feature.ts"

const home = defineFeature({
  name: "home",
  layer: () => Layer.effectDiscard(servePlain("GET", "/", Effect.succeed(HttpServerResponse.text("mine"))))
})

it.live("the page is built, small and revalidated, and gives way to a custom agent's own route", () =>
  Effect.gen(function* () {
    const agent = makeAgent([ui, home])
    const config = yield* agent.configFrom({
      cluster: "demo",
      api: { ops: "127.0.0.1:0" },
      membership: { mode: "static" },
      election: { strategy: "none" }
    })
    yield* ApiServer.use(({ url }) =>
      Effect.promise(async () => {
        assert.strictEqual(await (await fetch(url)).text(), "mine")
        const page = await fetch(`${url}/ui/`)
        assert.strictEqual(page.url, `${url}/ui`)
        assert.match(page.headers.get("content-security-policy") ?? "", /^default-src 'self';/)

        const script = await fetch(`${url}/ui/page.js`)
        assert.include(await script.text(), "v1/status")
        assert.strictEqual(script.headers.get("content-encoding"), "gzip")
        assert.isBelow(Number(script.headers.get("content-length")), 65_000)
        const headers = { "if-none-match": script.headers.get("etag") ?? "" }
        assert.strictEqual((await fetch(`${url}/ui/page.js`, { headers })).status, 304)
      })
    ).pipe(Effect.provide(agent.layer(config)))
  }).pipe(Effect.provideService(References.MinimumLogLevel, "Warn"))
)
