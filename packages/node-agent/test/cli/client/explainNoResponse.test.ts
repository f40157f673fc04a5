import { once } from "node:events"
import { writeFileSync } from "node:fs"
import { createServer } from "node:https"

import { assert, it, onTestFinished } from "@effect/vitest"

import { forTest } from "../../features/processHost/machine.ts"
import { expired, makeCa } from "../../support/certificates.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"
import { callProgram } from "../callProgram.ts"

it.each([
  ["has expired, or its CA has; renew it", { period: expired }],
  ["is for another host", { host: "127.0.0.2" }],
  ["specify its CA with --ca-file", { isForeign: true }]
])("a command says of an agent's certificate: %s", async (words, { host = "127.0.0.1", isForeign = false, period }) => {
  const { ca, issue } = await makeCa()
  const file = `${String(await forTest(temporaryFolder))}/ca.pem`
  writeFileSync(file, isForeign ? (await makeCa()).ca : ca)
  const server = createServer(await issue("n1", period))
  await once(server.listen(0, host), "listening")
  onTestFinished(() => void server.close())
  const address = `${host}:${server.address().port}`
  for (const endpoint of [`https://${address}`, `http://${address},https://${address}`])
    assert.include((await callProgram(`status --endpoint ${endpoint} --ca-file ${file}`)).err, words)
})
