// clients.js LIBRARY HOST:PORT: prints each value of "v" that an Apollo client library receives.
const [library, address] = process.argv.slice(2);
const url = `http://${address}`;

const clients = {
  async 'ctrip-apollo'(apollo) {
    const pollingRetryPolicy = () => ({delay: 100});
    const namespace = apollo({host: url, appId: 'shop', pollingRetryPolicy}).cluster().namespace();
    await namespace.on('change', change => console.log(change.newValue)).ready();
    console.log(namespace.get('v'));
  },

  async 'node-apollo'(apollo) {
    const options = {configServerUrl: url, appId: 'shop', clusterName: 'default',
      namespaceName: ['application']};
    console.log((await apollo.remoteConfigServiceSkipCache(options)).v);
  },

  '@lvgithub/ctrip-apollo-client'({CtripApolloClient}) {
    return new CtripApolloClient({metaServerUrl: url, appId: 'bank', accessKey: 'secret',
      configPath: './cache.json', initTimeoutMs: 100000, logger: {error: console.error},
      onChange: all => console.log(all.application.configurations.v)});
  },
};

clients[library](require(library));
