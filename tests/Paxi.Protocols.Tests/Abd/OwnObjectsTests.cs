using System.Buffers;
using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Abd;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Abd;

/// <summary>A state machine of one's own names its objects as it likes: the contract of <see cref="IObjectStateMachine"/> forbids neither an empty name nor a long one.</summary>
public sealed class OwnObjectsTests
{
    [Theory]
    [InlineData("a")]
    [InlineData("")]
    public void An_object_survives_the_replacement_of_all_replicas(string name)
    {
        using var cluster = Start();
        var client = cluster.AddClient([.. cluster.Replicas, .. cluster.Spares]);
        Assert.Equal(Outcome.Done, client.Execute(Write(name, "kept")).Outcome);
        Assert.Equal("kept", Read(client, name));
        Change(cluster, cluster.Replicas[0], [.. cluster.Spares], []);
        Change(cluster, cluster.Spares[0], [], [.. cluster.Replicas]);
        Assert.Equal("kept", Read(client, name));
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void Replicas_join_where_names_are_long()
    {
        using var cluster = Start();
        var client = cluster.AddClient();
        var left = 1_000;
        for (var number = 0; number < 1_000; number++)
        {
            client.Send(Write($"{number:d5000}", "v"), _ => left--);
        }

        cluster.World.Run(() => left == 0, TimeSpan.FromSeconds(20));
        Change(cluster, cluster.Replicas[0], [.. cluster.Spares], []);
    }

    private static SimulatedCluster Start()
    {
        var cluster = new SimulatedCluster(new AbdProtocol(), new ClusterOptions { SpareZones = 1, Settings = "epochs.change-timeout = 10s", StateMachine = static () => new Cells() });
        cluster.Start();
        cluster.StartSpares();
        cluster.World.Advance(TimeSpan.FromSeconds(1));
        return cluster;
    }

    private static void Change(SimulatedCluster cluster, ReplicaId at, ReplicaId[] add, ReplicaId[] remove)
    {
        var answers = cluster.ChangeMembers(at, add, remove);
        cluster.World.Run(() => answers.Count > 0, TimeSpan.FromSeconds(90));
        cluster.World.ThrowIfFailed();
        Assert.Null(Assert.Single(answers).Error);
        cluster.World.Advance(TimeSpan.FromSeconds(3));
    }

    private static Invoke Write(string name, string value) => new(Encoding.UTF8.GetBytes($"w{name}={value}"), false);

    private static string? Read(SimulatedClient client, string name)
    {
        var reply = client.Execute(new Invoke(Encoding.UTF8.GetBytes($"r{name}="), true));
        Assert.Equal(Outcome.Done, reply.Outcome);
        return reply.Value is { } value ? Encoding.UTF8.GetString(value.Span) : null;
    }

    /// <summary>Cells of text: <c>wNAME=VALUE</c> writes one, <c>rNAME=</c> reads it.</summary>
    private sealed class Cells : IObjectStateMachine
    {
        private readonly SortedDictionary<string, byte[]> _cells = new(StringComparer.Ordinal);

        public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
        {
            var name = Name(command);
            if (IsReadOnly(command))
            {
                result.Write(_cells.GetValueOrDefault(name) ?? []);
            }
            else
            {
                _cells[name] = command[(command.IndexOf((byte)'=') + 1)..].ToArray();
            }
        }

        public bool IsReadOnly(ReadOnlySpan<byte> command) => command[0] == 'r';

        public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => Name(left) == Name(right) && !(IsReadOnly(left) && IsReadOnly(right));

        public void ListObjects(ReadOnlySpan<byte> command, ICollection<ObjectKey> objects) => objects.Add(new ObjectKey(Name(command)));

        public bool TryOverwrite(ReadOnlySpan<byte> command, IBufferWriter<byte> result) => true;

        public void WriteObject(ObjectKey key, IBufferWriter<byte> state) => state.Write(_cells.GetValueOrDefault(key.ToString()) ?? []);

        public void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state)
        {
            if (state.IsEmpty)
            {
                _cells.Remove(key.ToString());
            }
            else
            {
                _cells[key.ToString()] = state.ToArray();
            }
        }

        public void WriteSnapshot(IBufferWriter<byte> snapshot)
        {
            foreach (var (name, value) in _cells)
            {
                snapshot.Write(Encoding.UTF8.GetBytes($"{name}={Encoding.UTF8.GetString(value)}\n"));
            }
        }

        public void ReadSnapshot(ReadOnlyMemory<byte> snapshot) => _cells.Clear();

        private static string Name(ReadOnlySpan<byte> command) => Encoding.UTF8.GetString(command[1..command.IndexOf((byte)'=')]);
    }
}
