export default {
  ignoreExportsUsedInFile: { interface: true, type: true },
  workspaces: {
    ".": {
      entry: [
        "*.config.ts",
        "examples/*.ts",
        "examples/kv/{node,agent,kv.test}.ts",
        "examples/bank/{main,agent}.ts",
        "examples/{auction,backups,webhooks}/main.ts"
      ],
      project: ["*.ts", "examples/*.ts", "examples/{kv,bank,auction,backups}/*.ts"],
      ignoreDependencies: ["@effect/language-service", "@effect/platform-node", "etcd3"],
      ignoreBinaries: ["etcd"]
    },
    "packages/membership": {
      entry: ["test/support/*.program.ts"],
      project: ["src/**/*.ts", "test/**/*.ts"]
    },
    "packages/election": {
      entry: ["test/support/*.program.ts"],
      project: ["src/**/*.ts", "test/**/*.ts"],
      ignoreBinaries: ["unshare"]
    },
    "packages/rebalancer": {
      entry: ["page/main.tsx", "test/*.example.ts", "test/support/*.program.ts"],
      project: ["page/**/*.{ts,tsx}", "src/**/*.ts", "test/**/*.ts"]
    },
    "packages/node-agent": {
      entry: [
        "page/main.tsx",
        "src/executable/start.ts",
        "src/features/processHost/forwarder/forwarderProcess.ts",
        "test/*.example.ts",
        "test/support/*.program.ts"
      ],
      project: ["page/**/*.{ts,tsx}", "src/**/*.ts", "test/**/*.ts"],
      ignoreBinaries: [
        "bwrap",
        "chattr",
        "script",
        "unshare",
        "fsfreeze",
        "mkfs.ext4",
        "ip",
        "mount",
        "nsenter",
        "prlimit",
        "umount"
      ]
    },
    "packages/locality": { project: ["src/**/*.ts", "test/**/*.ts"] },
    "tools/*": { entry: ["src/*.ts"], project: ["**/*.ts"] },
    "tools/repository": {
      entry: ["src/*.ts"],
      ignoreBinaries: ["umount", "unshare", "wine", "wineserver"],
      project: ["**/*.ts"]
    },
    "tools/bench": {
      entry: [
        "src/*.ts",
        "src/cron/cronReplica.ts",
        "src/deploy/{coterieService,effectService}.ts",
        "src/platform/platformProcess.ts",
        "src/shards/{effectRunner,shardHost}.ts"
      ],
      // The agent's sources are loaded by their paths, and the others by the guide's recipes.
      ignoreDependencies: ["@coterie/node-agent", "@nestjs/common", "@nestjs/core", "@nestjs/schedule", "node-cron"],
      ignoreBinaries: ["mount"],
      project: ["**/*.ts"]
    },
    "tools/simulator": { entry: ["src/*.ts", "src/system/entries/*.ts"], project: ["**/*.ts"] },
    "tools/trials": {
      entry: [
        "src/*.ts",
        "src/alerts/shardHost.ts",
        "src/deployments/seedProcess.ts",
        "src/diagnosis/seedProcess.ts",
        "src/election/redis/contender.ts",
        "src/shards/host.ts",
        "src/stores/replica.ts",
        "src/valkey/agent.ts"
      ],
      ignoreBinaries: ["fallocate", "ip", "mount", "ss", "umount", "unshare"],
      project: ["**/*.ts"]
    }
  }
}
