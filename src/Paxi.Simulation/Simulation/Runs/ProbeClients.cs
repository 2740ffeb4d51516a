using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.TestKit.Simulation;

/// <summary>The clients that the liveness phase adds to find out whether the cluster serves requests.</summary>
internal sealed class ProbeClients(RunContext run)
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(5);

    private int _numbers;

    /// <summary>
    /// The pause before a request is sent again. A request may fail or have an unknown outcome even without faults,
    /// for example when there are more clients than sessions.
    /// </summary>
    public static TimeSpan RetryInterval { get; } = TimeSpan.FromMilliseconds(200);

    /// <summary>Adds a client that knows only these replicas.</summary>
    public SimulatedClient Add(IEnumerable<ReplicaId> replicas) => run.Cluster.AddClient(
        replicas, settings => settings with { Timeout = s_timeout, ReadMode = ReadMode.Log });

    /// <summary>A number that makes a written value unique.</summary>
    public int NextNumber() => ++_numbers;

    /// <summary>
    /// Retries a command until it succeeds, and passes the reason for each failure to <paramref name="refused"/>.
    /// </summary>
    /// <param name="suffices">Which other replies count as done.</param>
    public void SendUntilDone(
        SimulatedClient client, Func<Command> command, Action done, Action<string> refused,
        Func<Reply, bool>? suffices = null) => client.Send(command(), reply =>
    {
        if (reply.Outcome == Outcome.Done || suffices?.Invoke(reply) == true)
        {
            done();
            return;
        }

        refused($"{reply.Outcome}: {reply.Error}");
        run.World.ScheduleOnce(RetryInterval, () => SendUntilDone(client, command, done, refused, suffices));
    });
}
