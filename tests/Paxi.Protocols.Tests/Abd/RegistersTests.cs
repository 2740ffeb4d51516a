using System.Text;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.Abd;
using Paxi.Protocols.Tests.Paxos;
using Xunit;

namespace Paxi.Protocols.Tests.Abd;

/// <summary>The role that holds the registers of a replica and serves its clients. ABD is Attiya, Bar-Noy and Dolev (1995).</summary>
public sealed class RegistersTests() : RoleSpec(AbdProtocol.Registers, "retransmit-interval = 100ms", protocol: new AbdProtocol())
{
    private static readonly ObjectKey s_key = new("k");

    /// <summary>ABD, section 4: a replica keeps the greatest version, whatever comes last, and says so when it is on the disk.</summary>
    [Fact]
    public void The_greatest_version_counts_and_survives()
    {
        Receive(new Store(Second, 1, 1, [Version(3, "new")]));
        Assert.Empty(Sent<Stored>());
        Advance(5);
        Assert.Equal(1, Assert.Single(Sent<Stored>(Second)).Round);
        Receive(new Store(Third, 1, 1, [Version(2, "old")]));
        Advance(5);
        Assert.Single(Sent<Stored>(Third));
        CrashAndStart();
        Receive(new Ask(Second, 2, 1, [new Register(s_key, default, null)]));
        var held = Assert.Single(Assert.Single(Sent<Answer>(Second)).Registers);
        Assert.Equal(Version(3, "new").Version, held.Version);
        Assert.Equal(SetCommand("new"), held.Command!.Value.ToArray());
    }

    [Fact]
    public void A_write_from_an_outdated_generation_is_refused_even_after_a_restart()
    {
        Receive(new Ask(Second, 1, Generation: 5, []));
        Assert.Empty(Sent<Answer>());
        Advance(5);
        Assert.Equal(5, Assert.Single(Sent<Answer>(Second)).Generation);
        CrashAndStart();
        Receive(new Store(Second, 2, Generation: 3, [Version(9, "late")]));
        Assert.Equal(5, Assert.Single(Sent<Stored>(Second)).Generation);
        Assert.Equal("0", Status("objects"));
        Receive(new Store(Second, 3, Generation: 4, [Version(9, "in time")]));
        Advance(5);
        Assert.Equal("1", Status("objects"));
    }

    /// <summary>A frame of the network holds 4 MiB. What does not fit is asked for again, when the first ones are here.</summary>
    [Fact]
    public void An_answer_holds_as_many_values_as_fit()
    {
        var value = new string('x', 700_000);
        ObjectKey[] keys = [new("a"), new("b"), new("c")];
        foreach (var key in keys)
        {
            Receive(new Store(Second, 1, 1, [Version(1, value) with { Object = key }]));
        }

        Advance(20);
        Receive(new Ask(Second, 2, 1, [.. keys.Select(static key => new Register(key, default, null))]));
        var answer = Assert.Single(Sent<Answer>(Second));
        Assert.Equal([true, false, false], answer.Registers.Select(static register => register.Command is not null));
        Assert.All(answer.Registers, static register => Assert.Equal(1, register.Version.Number));
        Assert.InRange(answer.SizeHint, 700_000, 1_100_000);
    }

    /// <summary>Their values are read with them, so there are fewer in an answer where these are long; the next question brings the rest.</summary>
    [Fact]
    public void The_names_of_long_values_are_told_in_parts()
    {
        var value = new string('x', 1_000_000);
        ObjectKey[] keys = [.. Enumerable.Range(0, 12).Select(static number => new ObjectKey($"{number:d2}"))];
        foreach (var key in keys)
        {
            Receive(new Store(Second, 1, 1, [Version(1, value) with { Object = key }]));
            Advance(5);
        }

        Receive(new List(Second, 2, 1, []));
        Assert.Equal(keys[..9], Assert.Single(Sent<Listed>(Second)).Registers.Select(static register => register.Object));
        Receive(new List(Second, 3, 1, [new Register(keys[8], default, null)]));
        Assert.Equal(keys[9..], Assert.Single(Sent<Listed>(Second)).Registers.Select(static register => register.Object));
    }

    [Fact]
    public void A_read_asks_again_for_the_value_that_was_left_out()
    {
        Propose(new Actors.Clients.Get("k"));
        var ask = Assert.Single(Sent<Ask>(Second));
        Receive(new Answer(Second, ask.Round, 1, [Version(4, "v") with { Command = null }]));
        Assert.Empty(Told<Executed>());
        var again = Assert.Single(Sent<Ask>(Second));
        Assert.NotEqual(ask.Round, again.Round);
        Receive(new Answer(Second, again.Round, 1, [Version(4, "v")]));

        // Only one is known to have it: it is stored first.
        Assert.Empty(Told<Executed>());
        var store = Assert.Single(Told<Store>());
        Tell(new Stored(First, store.Round, 1));
        Assert.Single(Told<Executed>());
    }

    /// <summary>An answer repeats the names of its question, beside a command that may have 3 MiB; a frame has 4.</summary>
    [Fact]
    public void A_question_leaves_room_for_its_answer()
    {
        Tell(new Propose(BatchWriter.Block(7, 1, [.. Enumerable.Range(1, 6_000).Select(static number => ((long)number, (ReadOnlyMemory<byte>)Encode(new Actors.Clients.Get($"{number:d128}"))))])));
        var ask = Sent<Ask>(Second)[0];
        Assert.InRange(ask.SizeHint, 100 << 10, 600 << 10);
    }

    /// <param name="answers">A version that is far ahead may be known to others, so its client is told nothing.</param>
    [Theory]
    [InlineData(0, 1)]
    [InlineData(-5, 1)]
    [InlineData(long.MaxValue, 0)]
    public void A_version_that_no_replica_has_chosen_is_not_stored(long number, int answers)
    {
        var writer = new WireWriter();
        writer.UInt64((ulong)number);
        Tell(new Propose(BatchWriter.Block(7, 1, [(1, Continuation.Join(writer.WrittenSpan, SetCommand("v")))])));
        Assert.Empty(Told<Store>());
        Assert.Equal(answers, Told<Executed>().Count);
        Assert.Equal("0", Status("requests"));
    }

    [Fact]
    public void A_version_that_decreases_violates_an_invariant()
    {
        var table = new RegisterTable(new MemoryJournalStore());
        table.Set(Version(2, "new"));
        var violation = Assert.ThrowsAny<InvalidOperationException>(() => table.Set(Version(1, "old")));
        Assert.Contains("a register's version never decreases", violation.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Malformed_and_stale_messages_violate_no_invariant()
    {
        Receive(new Store(Second, 1, 1, [Version(3, "new"), Version(2, "old"), Version(3, "new")]));
        Receive(new Store(Third, 1, 1, [Version(1, "none") with { Command = null }]));
        Tell(new Admit(7));
        Receive(new Ask(Second, 2, 9, []));
        Receive(new Ask(Third, 2, 5, []));
        Propose(new Actors.Clients.Get("k"));
        Receive(new Answer(Second, Assert.Single(Sent<Ask>(Second)).Round, 1, []));
        Advance(20);
        Assert.Equal(("1", "9", "1"), (Status("objects"), Status("generation"), Status("requests")));
    }

    /// <summary>Each step needs the answers of all members, and only the last one lets them forget.</summary>
    [Fact]
    public void A_deletion_is_forgotten_two_generations_after_all_members_have_stored_it()
    {
        Receive(new Store(Second, 1, 1, [Version(1, "") with { Command = ReadOnlyMemory<byte>.Empty }]));
        var round = AwaitSent<Store>().Round;
        Array.ForEach([First, Second], member => Receive(new Stored(member, round, 1)));
        Receive(new Stored(Third, round, 2));
        foreach (var generation in (long[])[3, 4])
        {
            var ask = AwaitSent<Ask>();
            Assert.Equal(generation, ask.Generation);
            Assert.Empty(Sent<Forget>());
            Array.ForEach([First, Second, Third], member => Receive(new Answer(member, ask.Round, generation, [])));
        }

        Assert.Equal(s_key, Assert.Single(AwaitSent<Forget>().Registers).Object);
    }

    private T AwaitSent<T>()
        where T : IWireMessage
    {
        var sent = Sent<T>(Second);
        for (var step = 0; step < 4_000 && sent.Count == 0; step++)
        {
            Advance(40);
            sent = Sent<T>(Second);
        }

        return Assert.Single(sent);
    }

    private static Register Version(long number, string value) => new(s_key, new RegisterVersion(number, 7), SetCommand(value));

    private static byte[] SetCommand(string value) => Encode(new Actors.Clients.Set("k", Encoding.UTF8.GetBytes(value)));

    private static byte[] Encode(Actors.Clients.Command command)
    {
        var writer = new WireWriter();
        KeyValueCodec.Write(command, writer);
        return writer.ToArray();
    }

    private void Propose(Actors.Clients.Command command) => Tell(new Propose(BatchWriter.Block(7, 1, [(1, Encode(command))])));
}
