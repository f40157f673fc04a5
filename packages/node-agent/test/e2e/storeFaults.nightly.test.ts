import { describeStoreFaults } from "./storeFaults.ts"

describeStoreFaults("rqlite", "others")
describeStoreFaults("etcd", "ofEngine")
describeStoreFaults("nats", "ofEngine")
