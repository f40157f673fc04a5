import { writeFileSync } from "node:fs"
import { text } from "node:stream/consumers"
import { gzipSync } from "node:zlib"

import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { unpack } from "../../../src/hosting/archives/unpack.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

/**
 * Python's zipfile has written them to a stream. The first also has a directory, and a file of macOS. The last names
 * its file `../a`.
 */
const [deflated, stored, two, zip64] = [
  "UEsDBBQACAAIANyZn10AAAAAAAAAAAAAAAACAAAAZC9LSkzOLi0AAFBLBwis0fA/CAAAAAYAAABQSwMEFAAIAAgA3JmfXQAAAAAAAAAAAAAAAAMAAABkL2FLSkzOLi0AAFBLBwis0fA/CAAAAAYAAABQSwMEFAAIAAgA3JmfXQAAAAAAAAAAAAAAAAoAAABfX01BQ09TWC9hS0pMzi4tAABQSwcIrNHwPwgAAAAGAAAAUEsBAhQDFAAIAAgA3JmfXazR8D8IAAAABgAAAAIAAAAAAAAAAAAQAP1BAAAAAGQvUEsBAhQDFAAIAAgA3JmfXazR8D8IAAAABgAAAAMAAAAAAAAAAAAAAIABOAAAAGQvYVBLAQIUAxQACAAIANyZn12s0fA/CAAAAAYAAAAKAAAAAAAAAAAAAACAAXEAAABfX01BQ09TWC9hUEsFBgAAAAADAAMAmQAAALEAAAAAAA==",
  "UEsDBBQACAAAANyZn10AAAAAAAAAAAAAAAABAAAAYWJhY2t1cFBLBwis0fA/BgAAAAYAAABQSwECFAMUAAgAAADcmZ9drNHwPwYAAAAGAAAAAQAAAAAAAAAAAAAAgAEAAAAAYVBLBQYAAAAAAQABAC8AAAA1AAAAAAA=",
  "UEsDBBQACAAAANyZn10AAAAAAAAAAAAAAAABAAAAYWJhY2t1cFBLBwis0fA/BgAAAAYAAABQSwMEFAAIAAAA3JmfXQAAAAAAAAAAAAAAAAEAAABiYmFja3VwUEsHCKzR8D8GAAAABgAAAFBLAQIUAxQACAAAANyZn12s0fA/BgAAAAYAAAABAAAAAAAAAAAAAACAAQAAAABhUEsBAhQDFAAIAAAA3JmfXazR8D8GAAAABgAAAAEAAAAAAAAAAAAAAIABNQAAAGJQSwUGAAAAAAIAAgBeAAAAagAAAAAA",
  "UEsDBC0AAAAAAEWLJV6s0fA///////////8EABQALi4vYQEAEAAGAAAAAAAAAAYAAAAAAAAAYmFja3VwUEsBAi0DLQAAAAAARYslXqzR8D///////////wQAFAAAAAAAAAAAAIABAAAAAC4uL2EBABAABgAAAAAAAAAGAAAAAAAAAFBLBgYsAAAAAAAAAC0ALQAAAAAAAAAAAAEAAAAAAAAAAQAAAAAAAABGAAAAAAAAADwAAAAAAAAAUEsGBwAAAACCAAAAAAAAAAEAAABQSwUGAAAAAAEAAQBGAAAAPAAAAAAA"
].map((zip) => Buffer.from(zip, "base64"))

it.effect.each([
  ["gzip", gzipSync("backup"), /^backup$/],
  ["zip", deflated, /^backup$/],
  ["uncompressed zip", stored, /^backup$/],
  ["padded zip", Buffer.concat([deflated, Buffer.alloc(512)]), /^backup$/],
  ["ZIP64", zip64, /^backup$/],
  ["short gzip", gzipSync("backup").subarray(0, -2), /gzip file is cut off/],
  ["short zip", deflated.subarray(0, -30), /zip file is cut off/],
  ["changed zip", stored.with(stored.indexOf("backup"), 0), /damaged/],
  ["zip of two files", two, /holds 2 files; unpack it/],
  ["encrypted zip", deflated.with(deflated.lastIndexOf("d/a") - 38, 9), /uses encryption/],
  ["zstd", Buffer.from("28b52ffd", "hex"), /packed with zstd; unpack it/]
])("gives the content of an archive, or says why not: %s", ([, bytes, expected]) =>
  Effect.gen(function* () {
    const file = `${yield* temporaryFolder}/file`
    writeFileSync(file, bytes)
    assert.match(yield* Effect.promise(() => unpack(file).then(text).catch(String)), expected)
  })
)
