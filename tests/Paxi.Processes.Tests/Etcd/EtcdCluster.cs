using dotnet_etcd;
using Grpc.Core;
using Grpc.Net.Client;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Processes.Tests.Etcd;

/// <summary>Three replicas that serve clients of etcd, for all tests of the collection. Each test has keys of its own.</summary>
public sealed class EtcdCluster : IAsyncLifetime
{
    public const string Collection = "etcd";

    public EtcdCluster()
    {
        Endpoints = [.. FreePorts.Take(3).Select(static port => $"http://127.0.0.1:{port}")];
        Processes = new ProcessCluster(3, "store.history-bytes = 128MiB\n"
            + string.Join('\n', Endpoints.Select(static (place, at) => $"etcd-address.\"1.{at + 1}\" = \"{place}\"")));
    }

    public IReadOnlyList<string> Endpoints { get; }

    internal ProcessCluster Processes { get; }

    public EtcdClient Client(int index = 1) =>
        new(Endpoints[index], configureChannelOptions: static options =>
            (options.Credentials, options.MaxReceiveMessageSize) = (ChannelCredentials.Insecure, null));

    /// <summary>For the stubs that dotnet-etcd brings, where a test needs a stream as it is, or no retries.</summary>
    public GrpcChannel Channel(int index = 1) =>
        GrpcChannel.ForAddress(Endpoints[index], new GrpcChannelOptions { MaxReceiveMessageSize = null });

    public async Task InitializeAsync()
    {
        await Processes.StartAllAsync();
        for (var index = 0; index < Endpoints.Count; index++)
        {
            var replica = Processes[index];
            await Processes.UntilAsync("it listens", () =>
                Task.FromResult(replica.Output.Any(static line => line.StartsWith("clients of etcd", StringComparison.Ordinal))));
        }
    }

    public async Task DisposeAsync() => await Processes.DisposeAsync();
}

[CollectionDefinition(EtcdCluster.Collection)]
public sealed class SharedEtcdCluster : ICollectionFixture<EtcdCluster>;
