import fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import { tmpdir } from "node:os"
import { join, relative } from "node:path"

import { afterEach, assert, beforeEach, expect, it, vi } from "vitest"

import { replaceFile, replaceFileSync, syncDirectory } from "../../src/platform/replaceFile.ts"

const { mkdir, open } = fs.promises
const { fsyncSync } = fs
const { platform } = process
let home: string
/** The directories that were opened, below `home`. Only a sync opens one. */
let synced: Array<string>

beforeEach(() => {
  home = fs.mkdtempSync(join(tmpdir(), "coterie-replace-"))
  synced = []
  vi.spyOn(fs.promises, "open").mockImplementation((path, flags, mode) => {
    if (flags === "r" && synced.push(relative(home, String(path))) > 10) throw new Error("the loop does not end")
    return open(path, flags, mode)
  })
})
afterEach(() => {
  Object.defineProperty(process, "platform", { value: platform })
  vi.restoreAllMocks()
  syncBuiltinESMExports()
  fs.rmSync(home, { recursive: true })
})

it("syncs each new directory, also where mkdir answers a relative path with an absolute one", async () => {
  vi.spyOn(fs.promises, "mkdir").mockImplementation((path, options) => mkdir(path, options).then(() => join(home, "a")))
  syncBuiltinESMExports()
  await replaceFile(relative(process.cwd(), join(home, "a/b/votes")), "1")
  assert.deepStrictEqual(synced, ["a", "", "a/b"])
})

it("writes files on Windows, which syncs no directory", async () => {
  Object.defineProperty(process, "platform", { value: "win32" })
  vi.spyOn(fs, "fsyncSync").mockImplementation((file) => {
    if (fs.fstatSync(file).isDirectory()) throw new Error("EPERM")
    fsyncSync(file)
  })
  syncBuiltinESMExports()
  const path = join(home, "a/b/votes")
  await replaceFile(path, "1")
  replaceFileSync(path, "2")
  assert.deepStrictEqual([fs.readFileSync(path, "utf8"), synced], ["2", []])
})

it("passes over a file system that cannot sync a directory, but not over a failing disk", async () => {
  let code = "EINVAL"
  const sync = async () => Promise.reject(Object.assign(new Error(code), { code }))
  vi.mocked(fs.promises.open).mockResolvedValue({ sync, close: async () => {} })
  syncBuiltinESMExports()
  await syncDirectory(home)
  code = "EIO"
  await expect(syncDirectory(home)).rejects.toThrow("EIO")
})
