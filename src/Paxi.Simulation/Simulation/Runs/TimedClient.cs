using System.Text;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.TestKit.Simulation;

/// <summary>A sequential client of the degraded phase. It repeats each operation until that is done.</summary>
/// <param name="replica">The only replica that it knows; null if it knows all.</param>
/// <param name="bound">How long an operation may take.</param>
internal sealed class TimedClient(RunContext run, SimulatedClient client, ReplicaId? replica, TimeSpan bound)
{
    private int _writes;
    private string _last = "no reply";
    private string _operation = "";

    public ReplicaId? Replica => replica;

    public TimeSpan Bound => bound;

    /// <summary>Since when the present operation counts against the bound; null while the client is idle.</summary>
    public TimeSpan? Since { get; private set; }

    public bool IsStopped { get; private set; }

    public void Write(string key, Action done) => Begin(
        $"a write of {key}", () => new Set(key, Encoding.UTF8.GetBytes($"c{client.Number}.{++_writes}")), done);

    public void Read(string key, ReadMode mode, Action done) =>
        Begin($"a read of {key} in mode {SettingsGenerator.Name(mode)}", () => new Get(key) { Mode = mode }, done);

    /// <summary>The time until now does not count against the bound.</summary>
    public void RestartClock() => Since = Since is null ? null : run.World.Now;

    /// <summary>Abandons the present operation, whose outcome is then unknown.</summary>
    public void Stop()
    {
        if (!IsStopped)
        {
            (IsStopped, Since) = (true, null);
            run.World.Adopt();
            client.Actor.Tell(PoisonPill.Instance, ActorRefs.NoSender);
        }
    }

    public override string ToString() =>
        $"{_operation} {(replica is null ? "by a client of all replicas" : $"at {replica}")} ({_last})";

    private void Begin(string operation, Func<Command> command, Action done)
    {
        (Since, _operation, _last) = (run.World.Now, operation, "no reply");
        Send(command, done);
    }

    private void Send(Func<Command> command, Action done)
    {
        if (IsStopped)
        {
            return;
        }

        client.Send(command(), reply =>
        {
            if (reply.Outcome == Outcome.Done)
            {
                Since = null;
                run.Cluster.Coverage["operations done while degraded"]++;
                done();
                return;
            }

            _last = $"{reply.Outcome}: {reply.Error}";
            run.World.ScheduleOnce(ProbeClients.RetryInterval, () => Send(command, done));
        });
    }
}
