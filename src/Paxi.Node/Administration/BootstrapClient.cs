using Paxi.Actors.Administration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Security;
using Paxi.Node.Discovery;
using Paxi.Node.Embedded;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Administration;

/// <summary>Creates a cluster from another process, through the first of several nodes that accepts that.</summary>
internal static class BootstrapClient
{
    /// <summary>For the replicas in <c>paxi.address</c>, with the credentials of those settings.</summary>
    /// <inheritdoc cref="RunAsync(DiscoveryClient, BootstrapRequest, TimeSpan, CancellationToken)"/>
    public static Task<BootstrapOutcome> RunAsync(
        PaxiSettings settings, BootstrapRequest request, TimeSpan timeout, CancellationToken cancellation)
    {
        var addresses = string.Join(',', settings.Replicas.Select(static replica => replica.Remote));
        var contacts = Contact.ParseList(settings.Source, addresses, anySystem: true);
        var nodes = new DiscoveryClient(
            $"{settings.Source}:", contacts, AdminChannel.DefaultTimeout, MachineSettings.Of(settings));
        return RunAsync(nodes, request, timeout, cancellation);
    }

    /// <returns>Why the cluster of these replicas does not exist; null if it does.</returns>
    public static async Task<string?> TryAsync(PaxiSettings settings, TimeSpan timeout, CancellationToken cancellation)
    {
        try
        {
            var end = await RunAsync(settings, BootstrapRequest.Instance, timeout, cancellation);
            return end.Exists ? null : end.Problem;
        }
        catch (Exception fault) when (fault is DeniedException or ConfigurationException)
        {
            return $"no cluster was created: {fault.Message}";
        }
    }

    /// <summary>Nodes that are down are waited for. The call ends early only if every node refuses for good.</summary>
    /// <exception cref="DeniedException">The nodes deny this caller.</exception>
    /// <exception cref="ConfigurationException">The addresses do not belong to replicas.</exception>
    public static async Task<BootstrapOutcome> RunAsync(
        DiscoveryClient nodes, BootstrapRequest request, TimeSpan timeout, CancellationToken cancellation)
    {
        var targets = nodes.ForEachAddress().Select(node => new Target(node, request)).ToArray();
        try
        {
            return await BootstrapCall.RunAsync(() => AskInTurnAsync(targets, cancellation), timeout, cancellation);
        }
        finally
        {
            await Task.WhenAll(targets.Select(static target => target.DisconnectAsync()));
        }
    }

    private static async Task<BootstrapAnswer> AskInTurnAsync(Target[] targets, CancellationToken cancellation)
    {
        List<Exception> failures = [];
        foreach (var target in targets)
        {
            try
            {
                return await target.AskAsync(cancellation);
            }
            catch (Exception fault) when (fault is NoAnswerException or ConfigurationException)
            {
                failures.Add(fault);
            }
        }

        return failures.TrueForAll(static fault => fault is DeniedException or ConfigurationException)
            ? throw failures[0]
            : new(BootstrapState.Waiting, string.Join("; ", failures.Select(static fault => fault.Message).Distinct()));
    }

    /// <summary>One node. Its connection is kept between requests, because opening it starts an actor system.</summary>
    private sealed class Target(DiscoveryClient node, BootstrapRequest request)
    {
        private AdminChannel? _channel;
        private AdminConnection? _connection;

        /// <exception cref="NoAnswerException">The request has had no effect.</exception>
        public async Task<BootstrapAnswer> AskAsync(CancellationToken cancellation)
        {
            try
            {
                if (_connection is null)
                {
                    var (info, source, isForwarded, route) = await node.AskAsClientAsync(cancellation);
                    if (info.Epoch is { } epoch)
                    {
                        return BootstrapAnswer.Exists(info.Deployment, epoch);
                    }

                    if (isForwarded && route is null)
                    {
                        throw new ConfigurationException(
                            $"this command cannot use {source}; run it on the machine of an initial voter, "
                            + "with --at localhost:PORT");
                    }

                    var settings = info.ForClient(source, node.Own);
                    var replica = route?.Replica ?? info.Find(info.From)!;
                    _channel = route is null ? new AdminChannel(settings) : AdminChannel.Over(route, settings);
                    _connection = await _channel.ConnectAsync(replica, timeout: null, cancellation);
                }

                return await _connection.AskAsync<BootstrapAnswer>(
                    AdminOperation.Bootstrap, request, AdminChannel.DefaultTimeout, cancellation);
            }
            catch (AdminException fault)
            {
                await DisconnectAsync();
                return fault.Outcome switch
                {
                    AdminOutcome.Unknown => new(BootstrapState.Unanswered, fault.Message),
                    AdminOutcome.Denied or AdminOutcome.Forbidden => throw new DeniedException(fault.Message),
                    _ => throw new NoAnswerException(fault.Message),
                };
            }
        }

        public async Task DisconnectAsync()
        {
            await (_channel?.DisposeAsync() ?? ValueTask.CompletedTask);
            _channel = null;
            _connection = null;
        }
    }
}
