import { execFileSync } from "node:child_process"

import { expect, it } from "vitest"

import { callProgram } from "../../cli/callProgram.ts"

const scriptOf = async (shell) => (await callProgram(`completion ${shell}`)).out

it("bash offers commands, flags and codes, and leaves files to its default", async () => {
  const lines = ["ok-t", "explain etcd.noSp", "check --ignore group.noQ", "help undr", "status --no-"]
  const asks = lines.map(
    (line) => `COMP_LINE='coterie ${line}'; read -ra COMP_WORDS <<<"$COMP_LINE";
      COMP_CWORD=$((\${#COMP_WORDS[@]} - 1)); _coterie coterie "\${COMP_WORDS[COMP_CWORD]}"; echo "\${COMPREPLY[*]}"`
  )
  const input = [await scriptOf("bash"), ...asks, "complete -p coterie"].join("\n")
  expect(execFileSync("bash", ["--norc"], { input, encoding: "utf8" }).trim().split("\n")).toEqual([
    "ok-to-stop",
    "etcd.noSpace",
    "group.noQuorum",
    "undrain",
    "--no-color",
    "complete -o default -F _coterie coterie"
  ])
})

it("zsh and fish offer files for flags and for arguments", async () => {
  expect(await scriptOf("zsh")).toMatch(/--tls-ca\[.*:file:_files[^]*':FILE:_files'/)
  expect(await scriptOf("fish")).toMatch(/-l tls-ca .* -r -F[^]*from install' -r -F/)
})

it.each(["bash", "zsh", "fish", "powershell"])("the script for %s advises one line or a file", async (shell) => {
  const script = await scriptOf(shell)
  expect(script).toMatch(new RegExp(`^# (Add this line|Run once).*coterie completion ${shell}`, "m"))
  expect(script).not.toMatch(/>> ~|no-help/)
})
