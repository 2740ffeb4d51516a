using System.Buffers.Text;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.Dynamo;
using Xunit;
using Versions = Paxi.Protocols.Dynamo.Versions;

namespace Paxi.Protocols.Tests.Dynamo;

/// <summary>Properties of versions and contexts, over drawn histories of four replicas.</summary>
[Trait("Category", "medium")]
public sealed class VersionsTests
{
    private static readonly ObjectKey s_key = new("k");

    [Fact]
    public void Merges_may_be_repeated_reordered_and_regrouped()
    {
        for (var seed = 0; seed < 2_000; seed++)
        {
            var states = Sample(new Random(seed));
            var (a, b, c) = (states[0], states[1], states[2]);
            Assert.Equal(Bytes(a.Merge(b)), Bytes(b.Merge(a)));
            Assert.Equal(Bytes(a.Merge(b)), Bytes(a.Merge(b).Merge(a)));
            Assert.Equal(Bytes(a.Merge(b).Merge(c)), Bytes(a.Merge(b.Merge(c))));
            Assert.Equal(Bytes(a) == Bytes(b), a.Digest == b.Digest);
        }
    }

    [Fact]
    public void A_context_is_taken_unchanged_and_for_its_key_only()
    {
        const string letters = "AQgw_-09+/= ,\n\0é\ud800";
        for (var seed = 0; seed < 2_000; seed++)
        {
            var random = new Random(seed);
            var seen = Sample(random)[0].Seen;
            var context = seen.ToContext(s_key);
            Assert.True(VersionVector.TryParse(context, s_key, out var read));
            Assert.Equal(seen.Entries.Prepend(seen.Floor), read.Entries.Prepend(read.Floor));
            Assert.False(VersionVector.TryParse(context, new ObjectKey($"k{seed}"), out _));

            var (at, letter) = (random.Next(1, context.Length), letters[random.Next(letters.Length)].ToString());
            var noise = new byte[at];
            random.NextBytes(noise);
            string[] damaged =
            [
                context[..at], context + letter, context.Insert(at, letter), context.Remove(at, 1).Insert(at, letter),
                Base64Url.EncodeToString(noise),
            ];
            Assert.DoesNotContain(damaged, text => text != context && VersionVector.TryParse(text, s_key, out _));
        }
    }

    /// <summary>The checksum is no secret. Whatever passes must leave a row that replicas can read again.</summary>
    [Fact]
    public void A_made_up_context_is_refused_or_leaves_sound_versions()
    {
        var taken = 0;
        for (var seed = 0; seed < 2_000; seed++)
        {
            var random = new Random(seed);
            Dot Any() => new(random.Next(20) == 0 ? long.MaxValue : random.Next(40), (ulong)random.Next(6));
            var made = new VersionVector(Any(), [.. Enumerable.Range(0, random.Next(4)).Select(_ => Any())]);
            if (VersionVector.TryParse(made.ToContext(s_key), s_key, out var context))
            {
                var states = Sample(random);
                Assert.NotEmpty(Bytes(Write(states[0], 1, context).Merge(states[1])));
                taken++;
            }
        }

        Assert.InRange(taken, 200, 1_800);
    }

    [Fact]
    public void Vectors_and_siblings_are_bounded_and_their_context_fits()
    {
        var all = Versions.Plain(new Sibling(new Dot(1L << 55, 1), [1]));
        for (var writer = 2UL; writer < 200; writer++)
        {
            all = Write(all, writer, all.Seen);
        }

        Assert.Equal((1, Versions.MaxIdleWriters + 1), (all.Siblings.Length, all.Seen.Entries.Length));
        var start = all;
        for (var writer = 200UL; writer < 500; writer++)
        {
            all = all.Merge(Write(start, writer, start.Seen));
        }

        Assert.Equal(Versions.MaxMerged, all.Siblings.Length);
        Assert.True(VersionVector.TryParse(all.Seen.ToContext(s_key), s_key, out _));
    }

    [Theory]
    [InlineData(7, 8)]
    [InlineData(20, 11)]
    public void A_merge_has_room_for_seven_full_coordinators_and_always_fits_a_frame(int coordinators, int kept)
    {
        var all = Versions.Plain(new Sibling(new Dot(1, 0), new byte[KeyValueStore.MaxValueBytes + 2_000]));
        for (var writer = 1; writer <= coordinators; writer++)
        {
            var write = new Sibling(new Dot(2, (ulong)writer), new byte[Versions.MaxWrittenBytes]);
            all = all.Merge(Versions.None.With(write, VersionVector.Empty));
        }

        Assert.Equal(kept, all.Siblings.Length);
        Assert.InRange(all.Size, 2 << 20, 3 << 20);
    }

    private static Versions Write(Versions before, ulong writer, VersionVector context) =>
        before.With(new Sibling(new Dot(Math.Max(before.Seen.LastTime, context.LastTime) + 1, writer), [1]), context);

    private static Versions[] Sample(Random random)
    {
        var states = Enumerable.Repeat(Versions.None, 4).ToArray();
        for (var step = random.Next(30); step > 0; step--)
        {
            var (at, other) = (random.Next(4), states[random.Next(4)]);
            states[at] = random.Next(10) switch
            {
                0 => states[at].Merge(Versions.Plain(new Sibling(new Dot(random.Next(1, 9), 100 + (ulong)step), []))),
                < 4 => states[at].Merge(other),
                _ => Write(states[at], 1 + (ulong)at, other.Seen),
            };
        }

        return states;
    }

    private static string Bytes(Versions versions)
    {
        var writer = new WireWriter();
        versions.Write(writer);
        var reader = new WireReader(writer.WrittenMemory);
        Assert.Equal(versions.Digest, Versions.Read(ref reader).Digest);
        Assert.InRange(writer.Length, 1, versions.Size);
        return Convert.ToHexString(writer.WrittenSpan);
    }
}
