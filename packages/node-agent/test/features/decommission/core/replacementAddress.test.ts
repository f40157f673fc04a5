import { assert, it } from "@effect/vitest"

import { replacementAddress } from "../../../../src/features/decommission/core/replacementAddress.ts"

const at = (peerAddress: string, clientAddress: string) => ({ peerAddress, clientAddress })

it("a port that a dead member does not tell is that of the others, or is asked for where they differ", () => {
  const dead = at("c:4002", "")
  const alike = [at("a:4002", "a:4001"), at("b:4002", "b:4001")]
  const unlike = [at("a:4002", "a:4001"), at("a:4004", "a:4003")]
  assert.deepStrictEqual(replacementAddress({ host: "d" }, dead, alike), at("d:4002", "d:4001"))
  assert.deepStrictEqual(replacementAddress({ host: "d" }, dead, unlike), { missing: ["--client-port"] })
  assert.deepStrictEqual(replacementAddress({ host: "d", clientPort: 7 }, dead, unlike), at("d:4002", "d:7"))
})
