import { expect, it } from "vitest"

import { importFaults } from "../src/importRules.ts"

const faultsOf = (files: Record<string, string>, name = "node-agent") =>
  importFaults(
    new Map(Object.entries(files).map(([path, target]) => [`packages/${name}/src/${path}`, `import("${target}")`]))
  )

it("lets a feature import the base", () =>
  expect(faultsOf({ "features/a/one.ts": "../drain/two.ts", "features/drain/two.ts": "./three.ts" })).toEqual([]))

it("finds a feature that imports another one", () =>
  expect(faultsOf({ "features/a/one.ts": "../b/two.ts" })).toEqual([
    "a must not import b: features build on drain and groups"
  ]))

it("finds an engine that imports a feature", () =>
  expect(faultsOf({ "engines/a/one.ts": "../../features/drain/two.ts" })).toHaveLength(1))

it("finds features that import each other through different files", () =>
  expect(
    faultsOf({ "features/drain/one.ts": "../groups/two.ts", "features/groups/three.ts": "../drain/four.ts" })
  ).toEqual(["features import each other: drain -> groups -> drain"]))

it("finds a feature that is imported from below", () =>
  expect(faultsOf({ "direct/one.ts": "../features/a/two.ts" })).toEqual([
    "packages/node-agent/src/direct/one.ts must not import features/a/two.ts, which lies above it"
  ]))

it.each([
  ["node-agent", "cli/one.ts", "../runtime/two.ts", 1],
  ["node-agent", "runtime/one.ts", "../cli/two.ts", 0],
  ["node-agent", "runtime/one.ts", "../compose.ts", 1],
  ["node-agent", "compose.ts", "./runtime/two.ts", 0],
  ["election", "stores/one.ts", "../strategies/two.ts", 1],
  ["election", "Election.ts", "./leadership/two.ts", 0],
  ["election", "leadership/one.ts", "../Election.ts", 0]
])("in %s, an import by %s of %s makes %i faults", (name, path, target, count) =>
  expect(faultsOf({ [path]: target }, name)).toHaveLength(count)
)

it("finds a directory that has no floor", () =>
  expect(faultsOf({ "other/one.ts": "./two.ts" })).toEqual([expect.stringContaining("without a floor")]))
