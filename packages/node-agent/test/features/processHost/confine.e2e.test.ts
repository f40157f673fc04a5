/** What the sandbox shows of the files that flags name. */
import { spawnSync } from "node:child_process"
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs"

import { requireEngine } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { filesNamedIn, sandboxOptions } from "../../../src/features/processHost/confine.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

it.live.skipIf(!requireEngine("bubblewrap", "confined replicas").available)(
  "a named file is readable through any links, and its neighbours are not",
  () =>
    Effect.gen(function* () {
      const root = yield* temporaryFolder
      for (const name of ["replica", "shown", "store", "links", "empty"]) mkdirSync(`${root}/${name}`)
      for (const name of ["a", "b", "c", "d", "e", "f", "g", "g,h"]) writeFileSync(`${root}/store/${name}`, name)
      symlinkSync(`${root}/store/a`, `${root}/shown/absolute`)
      symlinkSync("../links/b", `${root}/shown/twice`)
      symlinkSync("../store/b", `${root}/links/b`)
      symlinkSync("../store", `${root}/shown/directory`)
      symlinkSync("../store/d", `${root}/links/d`)
      const named = ["shown/absolute", "shown/twice", "shown/directory/c", "links/d", "empty/../store/e", "store/g,h"]
      const paths = [...named.map((path) => `${root}/${path}`), "../store/f"]
      const directory = `${root}/replica`
      const files = yield* filesNamedIn(
        paths.map((path) => `--file=${path}`),
        directory
      )
      const options = yield* sandboxOptions({
        readable: ["/bin/cat", ...files],
        writable: [directory, `${root}/shown`]
      })
      const read = (...all) =>
        spawnSync("bwrap", ["--chdir", directory, ...options, "/bin/cat", ...all], { encoding: "utf8" })
      assert.deepInclude(read(...paths), { stdout: "abcdeg,hf", stderr: "" })
      assert.deepInclude(read(`${root}/store/g`, `${root}/shown/directory/g`), { stdout: "", status: 1 })
    })
)
