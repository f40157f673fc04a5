import { Console, Duration, Option } from "effect"
import { Command } from "effect/cli"
import { expect, it } from "vitest"

import { watch } from "../../src/cli/runCommand.ts"
import { commandLine } from "../../src/commandLine/commandLine.ts"
import { callProgram } from "../cli/callProgram.ts"

it.each([
  ["membrs --wide", 'coterie has no command "membrs"; did you mean members?'],
  ["help restrat", 'coterie has no command "restrat"; did you mean restart?'],
  ["check --password x", "coterie check has no flag --password; did you mean --password-file?"],
  ["status --jsno", "coterie status has no flag --jsno"],
  ["status --timeuot 1s", "coterie status has no flag --timeuot; did you mean --timeout?"],
  ["store", "the command store is now called engine"],
  ["--completions bash", "--completions is now the command completion"],
  ["init --directory x", "--directory is now called --folder"],
  ["status n1", 'coterie status does not expect "n1"'],
  ["undrain", "NODE is missing"],
  ["jobs --store sqlite:jobs.db", "name the jobs to read from the store, such as shop.report"],
  ["token create ann", "--role is missing"],
  ["check --tls-ca", "--tls-ca needs a value: FILE"],
  ["restart --by rack", '--by cannot be "rack": expected one of node, host, zone'],
  ["decisions -n many", '--limit cannot be "many": expected a whole number'],
  ["status --timeout 5", '--timeout cannot be "5": expected a duration such as 500ms, 1s or 2m'],
  ["config check a.yaml -c b.yaml", "give either FILE or -c FILE"],
  ["explain etcd.noSpcae", "no finding has the code etcd.noSpcae; did you mean etcd.noSpace?"]
])("%s is a usage error in plain words", async (line, message) => {
  const { code, err, out } = await callProgram(line)
  expect([code, out, err.split("\n")[0]]).toEqual([2, "", `coterie: ${message}`])
})

it.each([
  ["status --json --endpoint 127.0.0.1:1", 3],
  ["--json nosuch", 2],
  ["status --json=true --timeout redis://:s3cret@127.0.0.1:1", 2],
  ["config show /nowhere --json", 9]
])("%s fails with JSON, and with the same text as without it", async (line, exitCode) => {
  const { code, err, out } = await callProgram(line)
  expect(code).toBe(exitCode)
  expect(JSON.parse(out)).toEqual({
    schema: "error/v1",
    exitCode,
    message: err.replaceAll(/^coterie: /gm, "")
  })
  expect(out).not.toContain("s3cret")
})

it("explain lists the codes within 100 columns", async () => {
  const { out } = await callProgram("explain")
  expect(out).toMatch(/^group\.noQuorum +outage +Fewer than.*\n {30,}\S/m)
  expect(out.split("\n").filter(({ length }) => length > 100)).toEqual([])
})

it("prints no error as JSON after a report, or for a --json of the user's own command", async () => {
  const { code, out } = await callProgram("config check /nowhere --json")
  expect([code, JSON.parse(out).schema]).toEqual([9, "config-check/v1"])
  for (const line of ["restart --by rack -- tool --json", "status --json false n1"])
    expect(await callProgram(line)).toMatchObject({ code: 2, out: "" })
})

it("takes the interval of --watch with or without =", async () => {
  const show = Command.make("show", { watch }, (flags) => Console.log(Duration.format(Option.getOrThrow(flags.watch))))
  const root = commandLine([{ name: "show", commands: [show] }])
  const lines = ["show --watch 5s", "show -w 5s", "show --watch=5s", "show --watch --timeout 5s"]
  const results = await Promise.all(lines.map((line) => callProgram(line, root)))
  expect(results.map(({ out }) => out)).toEqual(["5s", "5s", "5s", "2s"])
})

it.each([
  "check 127.0.0.1:1",
  "check --endpoint 127.0.0.1:1",
  "check --endpoints 127.0.0.1:1",
  "init --engine 127.0.0.1:1",
  "leader --server 127.0.0.1:1",
  "ok-to-stop n1 --url 127.0.0.1:1"
])("%s asks the engine there", async (line) => {
  expect(await callProgram(line)).toMatchObject({
    code: 3,
    err: expect.stringContaining("nothing listens at 127.0.0.1:1")
  })
})

it("says that it ignores --endpoint beside an address", async () => {
  expect((await callProgram("check 127.0.0.1:1 --endpoint 127.0.0.1:2")).err).toMatch(/ignoring --endpoint.*\n.*:1;/)
})
