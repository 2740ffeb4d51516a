using System.Collections.Immutable;
using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Wire;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Replicas whose messages a test drops selectively. They steal at once, and suspect nobody.</summary>
internal sealed class RangeCluster : IDisposable
{
    /// <summary>A key of the range that <see cref="TakeRange"/> takes.</summary>
    public const string Key = "r/key";

    private int _keys;

    public RangeCluster(ClusterOptions shape, ImmutableDictionary<string, Plant>? bug = null)
    {
        var planted = RangeBugs.All[0] with
        {
            Plants = WPaxosProtocol.WPaxos.Roles.ToDictionary(
                static role => role.Name, role => Filtered(bug?.GetValueOrDefault(role.Name))),
        };
        Simulated = new SimulatedCluster(new PlantedProtocol(planted), shape with
        {
            Settings = $"""
                {shape.Settings}
                grid.rows = off, steal.adaptive = off, lease.duration = 0, store.reclaim-bytes = 1
                heartbeat-interval = 50ms, election-timeout = 4s
                """,
        });
        Simulated.Start();
        Advance(500);
    }

    public SimulatedCluster Simulated { get; }

    /// <summary>Selects the lost messages by sender and receiver. Heartbeats always arrive.</summary>
    public Func<ReplicaId, ReplicaId, IWireMessage, bool> Drops { get; set; } = static (_, _, _) => false;

    public void Dispose() => Simulated.Dispose();

    public void Advance(int milliseconds) => Simulated.World.Advance(TimeSpan.FromMilliseconds(milliseconds));

    /// <summary>Creates so many keys at the replica that it asks for their range.</summary>
    public void TakeRange(ReplicaId replica)
    {
        for (var left = 9; left > 0; left--)
        {
            Write(replica, "filler", FormattableString.Invariant($"r/{++_keys}"));
            Advance(60);
        }
    }

    public void Write(ReplicaId via, string value, string key = Key) =>
        Do(via, new Set(key, Encoding.UTF8.GetBytes(value)));

    /// <summary>Sends a command that cannot complete, and waits until its client has given up.</summary>
    public void Attempt(ReplicaId via, Command command)
    {
        var timeout = TimeSpan.FromMilliseconds(400);
        Simulated.AddClient([via], settings => settings with { Timeout = timeout }).Send(command, static _ => { });
        Advance(500);
    }

    public void Restart(ReplicaId replica)
    {
        Simulated.Node(replica).Restart();
        Advance(500);
    }

    public void ChangeMembers(ReplicaId via, ReplicaId[] added, ReplicaId[] removed)
    {
        var answers = Simulated.ChangeMembers(via, [.. added], [.. removed]);
        Simulated.World.Run(() => answers.Count > 0);
        Assert.Null(answers[0].Error);
        Advance(500);
    }

    /// <summary>Lets a sweep erase a key outside the range.</summary>
    public void Sweep(ReplicaId via)
    {
        Write(via, "dead", "dead");
        Do(via, new Delete("dead"));
        Simulated.World.Run(() => Simulated.Coverage["sweeps"] > 0, TimeSpan.FromMinutes(2));
        Assert.Equal(1, Simulated.Coverage["sweeps"]);
        Advance(500);
    }

    /// <summary>Reads the key. The network heals if the replica does not answer without that.</summary>
    public string? Read(ReplicaId via)
    {
        Reply? reply = null;
        Simulated.AddClient([via]).Send(new Get(Key), answer => reply = answer);
        Advance(20);
        Drops = static (_, _, _) => false;
        Simulated.World.Run(() => reply is not null);
        Assert.Equal(Outcome.Done, reply!.Outcome);
        return HistoryCommands.Text(reply.Value);
    }

    /// <summary>The command must succeed, unless a check fails first.</summary>
    private void Do(ReplicaId via, Command command)
    {
        Reply? reply = null;
        Simulated.AddClient([via]).Send(command, answer => reply = answer);
        Simulated.World.Run(() => reply is not null || Simulated.Checks.Violation is not null);
        Assert.True(reply?.Outcome == Outcome.Done || Simulated.Checks.Violation is not null, $"{command}: {reply}");
    }

    private Plant Filtered(Plant? bug) => (right, context) =>
    {
        var filtered = context.Sending((to, message) =>
        {
            foreach (var receiver in to is { } one ? [one] : context.Members.Remove(context.Self))
            {
                if (message is IFailureDetectionMessage || !Drops(context.Self, receiver, message))
                {
                    context.Links.Send(receiver, message);
                }
            }

            return null;
        });
        return bug is null ? right.Props(filtered) : bug(right, filtered);
    };
}
