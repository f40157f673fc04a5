import { readdir, readFile, symlink, writeFile } from "node:fs/promises"
import { join } from "node:path"

import { Effect, Redacted } from "effect"
import { describe, expect, it } from "vitest"
import { parse } from "yaml"

import { configText } from "../../../src/features/init/configText.ts"
import { agentPlaces, type Member } from "../../../src/features/init/core/agentPlaces.ts"
import { isLocal } from "../../../src/features/init/findMembers.ts"
import { writeAll } from "../../../src/features/init/writeAll.ts"
import { configFrom } from "../../AgentConfig.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

const member = (name: string, host: string): Member => ({ name, host, url: `http://${host}:4001` })

describe("the files of init", () => {
  it("have ids that are safe and distinct, and distinct ports on one machine", () => {
    const members = [
      member("../a b: #'", "127.0.0.1"),
      member("A-B", "localhost"),
      member("ü", "[fd00::1]"),
      member("true", "[fd00::1]")
    ]
    expect(agentPlaces(members, 7480, isLocal).map(({ id, peerPort }) => [id, peerPort])).toEqual([
      ["a-b", 7481],
      ["A-B-2", 7491],
      ["node", 7481],
      ["true", 7491]
    ])
  })

  it.each([1, 3, 9, 10, 11, 64])("are valid for %i members at names, IPv4 and IPv6 addresses", (count) =>
    Effect.gen(function* () {
      const hosts = ["db.example", "10.0.0.1", "[fd00::1]"]
      const members = Array.from({ length: count }, (_, index) => member(`1.${index}0`, hosts[index % 3]))
      const places = agentPlaces(members, 7480, isLocal)
      const access = { username: 'a"#b', password_file: "/run/it's here: x" }
      const backendAt = (url: string) => ({ url, ...access, password: Redacted.make("s3cr3t") })
      const settings = ["locality:", "  mode: advise"]
      for (const own of places.slice(0, 3)) {
        const config = yield* configFrom(
          parse(configText({ cluster: "1", kind: "rqlite", backendAt, settings, places }, own)) as never
        )
        expect(config).toMatchObject({
          node: { id: own.id },
          backend: { ...access, url: own.url },
          locality: { mode: "advise" }
        })
      }
    }).pipe(Effect.runPromise)
  )

  it("are written all or none, and overwrite nothing", () =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      const file = (name: string) => ({ path: join(folder, name), text: "new" })
      yield* Effect.promise(() =>
        Promise.all([writeFile(join(folder, "old"), "old"), symlink("gone", join(folder, "link"))])
      )
      for (const [obstacle, code] of [
        ["old", 5],
        ["link", 5],
        ["old/below", 1]
      ] as const)
        expect(yield* Effect.flip(writeAll([file("first"), file(obstacle)]))).toMatchObject({ code })
      expect((yield* Effect.promise(() => readdir(folder))).toSorted()).toEqual(["link", "old"])
      expect(yield* Effect.promise(() => readFile(join(folder, "old"), "utf8"))).toBe("old")
    }).pipe(Effect.scoped, Effect.runPromise))
})
