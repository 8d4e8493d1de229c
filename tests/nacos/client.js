// An application with an unmodified Nacos library: client.js http|grpc PORT SERVERS [USER PASSWORD]
// It registers 127.0.0.1:PORT in the service "web", and prints each notification.
const [library, port, servers, username, password] = process.argv.slice(2);
const GROUP = 'DEFAULT_GROUP';
const instance = {ip: '127.0.0.1', port: Number(port), metadata: {library}};
const showConfig = (text) => console.log(`config ${text ? text.trim() : '(none)'}`);
const showHosts = (hosts) => console.log(`hosts ${hosts.map((h) => h.port).sort().join(' ')}`);

async function openHttp() {
  const nacos = require('nacos');
  const logger = {debug() {}, info() {}, warn() {}, error() {}};
  const serverList = servers.split(',');
  const config = new nacos.NacosConfigClient({serverAddr: serverList, username, password});
  const naming = new nacos.NacosNamingClient({serverList, username, password, logger});
  config.on('error', (error) => console.error(error.message));
  naming.on('error', (error) => console.error(error.message));
  await naming.ready();
  await naming.registerInstance('web', instance);
  naming.subscribe('web', showHosts);
  config.subscribe({dataId: 'app.yaml', group: GROUP}, showConfig);
  return {
    publish: (id, text) => config.publishSingle(id, GROUP, text),
    get: (id) => config.getConfig(id, GROUP),
    remove: (id) => config.remove(id, GROUP),
    leave: () => naming.deregisterInstance('web', instance),
  };
}

async function openGrpc() {
  const nacos = require('nacos-sdk-rust-binding-node');
  const options = {serverAddr: servers, namespace: '', username, password};
  const config = new nacos.NacosConfigClient(options);
  const naming = new nacos.NacosNamingClient(options);
  await naming.subscribe('web', GROUP, null, (error, hosts) => showHosts(hosts));
  await naming.registerInstance('web', GROUP, instance);
  await config.addListener('app.yaml', GROUP, (error, got) => showConfig(got.content));
  showConfig(await config.getConfig('app.yaml', GROUP));
  return {
    publish: (id, text) => config.publishConfig(id, GROUP, text),
    get: (id) => config.getConfig(id, GROUP),
    remove: (id) => config.removeConfig(id, GROUP),
    leave: () => naming.deregisterInstance('web', GROUP, instance),
  };
}

async function main() {
  const client = await (library === 'http' ? openHttp() : openGrpc());
  process.on('SIGUSR2', client.leave);
  setInterval(() => {}, 60000); // the gRPC library does not keep the process alive
  await client.publish(library, '配置 a+b=%20&');
  const text = await client.get(library);
  await client.remove(library);
  console.log(`published ${text}`);
}

main();
