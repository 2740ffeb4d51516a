using CsCheck;
using Paxi.Actors.Configuration;
using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Access;

public sealed class KeyGrantTests
{
    private static readonly byte[] Alphabet = [0, 1, 255];

    [Fact]
    public void Ranges_cover_a_range_exactly_if_they_contain_all_of_its_keys()
    {
        // A key that is missing between such bounds has at most three bytes.
        var keys = Alphabet.Select(static first => new[] { first }).ToList();
        for (var at = 0; keys[at].Length < 3; at++)
        {
            keys.AddRange([.. Alphabet.Select(next => (byte[])[.. keys[at], next])]);
        }

        var ranges = RangesOf(OneOf(Alphabet), 2);
        Gen.Select(ranges.Array[0, 6], ranges).ForAll(5000, sample => Assert.Equal(
            keys.Where(key => sample.Item2.Contains(key)).All(key => sample.Item1.Any(range => range.Contains(key))),
            new RangeSet(sample.Item1).Covers(sample.Item2)));
    }

    [Fact]
    public void A_written_entry_is_read_as_the_same_bytes() =>
        RangesOf(Gen.OneOf(Gen.Byte, OneOf(" \t\n\"\\${}#/"u8.ToArray())), 4).ForAll(300, static range =>
        {
            var user = Read($"keys = [{KeyGrantsSetting.Write(new KeyGrant(range, Permissions.Read))}]");
            Assert.Equal(range, Assert.Single(user.Keys.Readable.Ranges));
            Assert.Empty(user.Keys.Writable.Ranges);
        });

    [Theory]
    [InlineData("{ may = read, prefix = \"a/\" }", "a/")]
    [InlineData("{ may = [ read ], prefix = a/ }", "a/")]
    [InlineData("\n{\nprefix = \"a \"  # comment\nmay = [read]\n}\n", "a ")]
    public void Only_spaces_in_quotes_belong_to_a_prefix(string entry, string prefix) =>
        Assert.Equal(KeyRange.Prefix(prefix), Assert.Single(Read($"keys = [{entry}]").Keys.Readable.Ranges));

    [Theory]
    [InlineData("keys = []", "at least one entry")]
    [InlineData("keys { prefix = a, may = [read] }", "at least one entry")]
    [InlineData("keys = [a]", "entry 1 is not an object")]
    [InlineData("keys = [{ may = [read] }]", "either 'prefix'")]
    [InlineData("keys = [{ from = a, too = b, may = [read] }]", "either 'prefix'")]
    [InlineData("keys = [{ prefix = \"\", may = [read] }]", "empty 'prefix'")]
    [InlineData("keys = [{ prefix = [a], may = [read] }]", "needs a string")]
    [InlineData("keys = [{ from = a, to = null, may = [read] }]", "needs a string")]
    [InlineData("keys = [{ from = a, to = \"\\u0000\", may = [read] }]", "has no keys")]
    [InlineData("keys = [{ key = \"\\uD800\", may = [read] }]", "surrogate")]
    [InlineData("keys = [{ key = a, may = [] }]", "grants nothing")]
    [InlineData("keys = [{ key = a, may = [members] }]", "only read and write")]
    [InlineData("may = [read, write], keys = [{ key = a, may = [read] }]", "limits nothing")]
    [InlineData("may = [compact]", "write includes it")]
    public void A_mistake_is_an_error(string settings, string error) => Assert.Contains(
        error, Assert.Throws<ConfigurationException>(() => Read(settings)).Message, StringComparison.Ordinal);

    [Fact]
    public void A_scope_is_read_as_written() => RangesOf(Gen.Byte, 5).Array[0, 4].ForAll(200, static ranges =>
    {
        var scope = new RangeSet(ranges);
        var read = StoreCommandReader.Read(Operations.Bytes(new RevokeLease(7) { LeaseScope = scope }));
        Assert.Equal(scope.Ranges, read.LeaseScope!.Ranges);
    });

    [Fact]
    public void The_stored_form_of_a_scope_does_not_change() => Assert.Equal(
        "12070102612F0261305C0FE8219B47D2FA",
        Convert.ToHexString(Operations.Bytes(new RevokeLease(7) { LeaseScope = new([KeyRange.Prefix("a/")]) })));

    /// <summary>An exception would end the process, because the check runs on the thread of a socket.</summary>
    [Fact]
    public void Damaged_commands_are_checked_without_an_exception()
    {
        var user = Read("keys = [{ prefix = a/, may = [read, write] }]");
        byte[][] bodies =
        [
            .. Operations.Client.Select(static row => (byte[])
                [.. StoreRequest.IsNeededBy(row.Command) ? StoreRequest.Mark : [], .. Operations.Bytes(row.Command)]),
        ];
        Gen.Select(OneOf(bodies), ByteEdit.Any.Array[1, 3]).ForAll(10_000, sample =>
        {
            if (CommandDecoder.TryDecode(ByteEdit.Apply(sample.Item1, sample.Item2)) is { } command
                && new CommandAccess(user, isClientPort: true).Check(command) is { } denial)
            {
                Assert.DoesNotContain('\n', user.Explain(denial, null));
            }
        });
    }

    [Fact]
    public void New_sessions_are_throttled_and_those_in_use_are_not()
    {
        var (throttle, next) = (new SessionThrottle(), 0UL);
        int Open(int seconds) => Enumerable.Range(0, 2 * SessionThrottle.Burst)
            .Count(_ => throttle.Admits(next++, TimeSpan.FromSeconds(seconds)));

        Assert.Equal((SessionThrottle.Burst, SessionThrottle.PerSecond), (Open(0), Open(1)));
        for (var seconds = 1000; seconds < 7000; seconds += 1000)
        {
            Assert.Equal(SessionThrottle.Burst, Open(seconds));
            Assert.True(throttle.Admits(0, TimeSpan.FromSeconds(seconds)));
        }
    }

    private static Gen<T> OneOf<T>(T[] items) => Gen.Int[0, items.Length - 1].Select(at => items[at]);

    private static Gen<KeyRange> RangesOf(Gen<byte> bytes, int length) =>
        Gen.Select(bytes.Array[1, length], bytes.Array[0, length], static (start, end) => new KeyRange(start, end))
            .Where(static range => range.Contains(range.Start.Span));

    private static Caller Read(string settings) => AccessRules
        .Read(HoconText.Parse("test", $"access.users.a {{ token = t, {settings} }}"), "test").Identify("t", null)!;
}
