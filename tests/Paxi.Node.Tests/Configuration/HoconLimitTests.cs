using Paxi.Actors.Configuration;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Configuration;

/// <summary>HOCON that would overflow the stack, or take unbounded time or memory, is read or refused.</summary>
[Trait("Category", "medium")]
public sealed class HoconLimitTests : ConfigurationFiles
{
    [Theory]
    [InlineData("a = \"/var\"\na = ${a}\"/lib\"\na = ${a}/paxi", "a", "/var/lib/paxi")]
    [InlineData("s { a = 1 }\ns { a = ${s.a}0 }\nb = ${s.a}", "b", "10")]
    [InlineData("a { x = 1 }\na = ${a} { y = 2 }\nb = ${a.x}${a.y}", "b", "12")]
    [InlineData("a = ${b}\nb { x = 1, y = ${a.x} }", "a.y", "1")]
    [InlineData("a = ${b}\nb = ${c}\nc = 1\nc = 2", "a", "2")]
    [InlineData("a = ${b} # note\nb { x = 1 }", "a.x", "1")]
    [InlineData("b = text\na = ${b}\na { x = 1 }", "a.x", "1")]
    [InlineData("b { x = 1 }\na = ${b}\na = 2", "a", "2")]
    [InlineData("b { x = 1 }\na { y = 2 }\na = ${b.x}", "a", "1")]
    public void A_reference_has_its_standard_meaning(string text, string path, string value) =>
        Assert.Equal(value, HoconText.Parse("test", text).GetString(path));

    [Fact]
    public void A_list_can_extend_itself() =>
        Assert.Equal(["x", "y"], HoconText.Parse("test", "a = [x]\na = ${a} [y]").GetStringList("a"));

    [Fact]
    public void A_list_replaces_a_section_that_was_set_to_null() =>
        Assert.Equal(["x"], HoconText.Parse("test", "a { y = 1 }\na = null\na = [x] # note").GetStringList("a"));

    [Theory]
    [InlineData("a = ${a}x", "${a} refers to its own key, which has no earlier value")]
    [InlineData("a = ${b}\nb = ${a}", "is part of a cycle")]
    [InlineData("a = ${b.x}\nb = ${a.x}", "is part of a cycle")]
    [InlineData("a = ${b}\nb = ${a}\nc = ${a.x}", "is part of a cycle")]
    [InlineData("a { b = ${a} }", "${a} is part of a cycle")]
    [InlineData("a = [{ b = ${a} }]", "${a} is part of a cycle")]
    [InlineData("a = ${typo}\na = 1", "${typo} refers to a key that is not set")]
    [InlineData("a.b = [*]", "in a.b, a list has the character *")]
    [InlineData("a = [me@host]", "in a, a list has the character @")]
    [InlineData("a = [\"k\": 1]", "in a, a list has the character :")]
    [InlineData("s { a { x = 1 } { y = 2 } }", "in s, a key is missing")]
    public void What_has_no_value_is_refused(string text, string problem) => AssertRefused(text, problem);

    [Theory]
    [InlineData("a = ${b} { y = 2 }", "x=1 y=2")]
    [InlineData("a = ${b}\na.y = 2", "x=1 y=2")]
    [InlineData("a = ${b}\na { x = 3 }", "x=3")]
    [InlineData("a = ${b}\na = { y = ${a.x} }", "x=1 y=1")]
    [InlineData("c = ${b}\na = ${c}\na.y = 2", "x=1 y=2")]
    [InlineData("a { x = 3, y = 2 }\na = ${b}", "x=1 y=2")]
    [InlineData("c { y = 2 }\na = ${b}\na = ${c}", "x=1 y=2")]
    [InlineData("a = ${b}\na = null\na { y = 2 }", "y=2")]
    [InlineData("c.s = ${b}\nd = ${c}\nd.s = null\nd.s { y = 2 }\na = ${d.s}", "y=2")]
    [InlineData("c.s.z = 3\nd = ${c}\nd.s = null\nd.s = ${b}\na = ${d.s}", "x=1")]
    [InlineData("c.s = ${b}\nd = ${c}\nd.s.y = 2\na = ${d.s}", "x=1 y=2")]
    public void A_referenced_section_is_merged_and_stays_as_it_is(string text, string fields)
    {
        var config = HoconText.Parse("test", $"b {{ x = 1 }}\n{text}");

        Assert.Equal((fields, "x=1"), (Fields("a"), Fields("b")));

        string Fields(string path) => string.Join(' ', config.GetValue(path).GetObject().Items
            .Select(static field => $"{field.Key}={field.Value.GetString()}").Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Null_removes_an_inherited_key() =>
        Assert.Null(HoconText.Parse("test", "b.x = 1\na = ${b}\na.x = null").GetValue("a.x").GetString());

    [Fact]
    public void A_section_does_not_grow_with_its_assignments()
    {
        var config = HoconText.Parse("test", string.Concat(Enumerable.Repeat("a = {} \n", 100)));
        Assert.Single(config.GetValue("a").Values);
    }

    [Fact]
    public void Merges_count_towards_the_limits()
    {
        var keys = string.Concat(Enumerable.Range(0, 5000).Select(static key => $"b.key{key} = 1\n"));
        AssertRefused(keys + string.Concat(Enumerable.Repeat("a = ${b}\n", 5000)), "characters when");
        AssertRefused("b.x.y = 1\n" + string.Concat(Enumerable.Repeat("a = ${b}\n", 5000)), "levels deep");
        AssertRefused("a { b = ${a} { y = 1 } }", "levels deep");
    }

    [Theory]
    [InlineData("a = { y = 2 } ${b.x}", "${b.x} is neither key = value")]
    [InlineData("a = ${b.x} { y = 2 }", "a { follows ${b.x}, which is no section")]
    [InlineData("a = 1 c { y = 2 }", "in a, a { follows another value")]
    [InlineData("a = ${b.x} c { y = 2 }", "in a, a { follows another value")]
    [InlineData("c { y = 2 }\na = ${b} ${c}\na.z = 3", "${b} is a section")]
    [InlineData("c { y = 2 }\na = ${b} ${c}", "${b} is a section")]
    [InlineData("b = [2]", "in b, a list follows a section")]
    [InlineData("a = write [read]", "in a, there is text beside a list")]
    [InlineData("a = [[read] write]", "in a, there is text beside a list")]
    [InlineData("a = [read] write", "write is neither key = value")]
    [InlineData("c = [read]\na = ${c} write", "the value with ${c} has text beside a list")]
    [InlineData("a = ${b.x} [read]", "the value with ${b.x} has text beside a list")]
    public void A_merge_that_would_lose_keys_is_refused(string text, string problem) =>
        AssertRefused($"b {{ x = 1 }}\n{text}", problem);

    [Theory]
    [InlineData("a", "{a", "=1", "}")]
    [InlineData("a", ".a", "=1", "")]
    [InlineData("a=", "[", "", "]")]
    [InlineData("a=${b ", "[", "}", "")]
    [InlineData("a=1\n", "a=${a}\n", "", "")]
    public void Depth_is_limited(string start, string opening, string middle, string closing) => AssertRefused(
        start + Repeat(opening, 100_000) + middle + Repeat(closing, 100_000), "more than 64 levels deep");

    [Theory]
    [InlineData("x", "${P}${P}")]
    [InlineData("\"\"", "${P}${P}")]
    [InlineData("[x]", "${P} ${P}")]
    [InlineData("{}", "{ l = ${P}, r = ${P} }")]
    public void References_cannot_double_a_value_without_limit(string first, string next) =>
        AssertRefused(Chain(first, next, 30), "more than 8388608 characters");

    [Fact]
    public void A_long_key_counts_for_each_value_below_it() => AssertRefused(
        $"{new string('k', 100_000)} {{ {string.Concat(Enumerable.Range(0, 100).Select(static n => $"a{n} = 1\n"))} }}",
        "more than 8388608 characters");

    [Fact]
    public void A_chain_of_references_is_followed_up_to_the_limit()
    {
        // Akka doubles its work with each reference to an object or a list that remains in the tree.
        Assert.Equal(1, HoconText.Parse("test", Chain("{ x = 1 }", "${P}", 60)).GetInt("a60.x"));
        Assert.Equal(["x"], HoconText.Parse("test", Chain("[x]", "${P}", 60)).GetStringList("a60"));
        var chain = Chain("x", "${P}", 10_000);
        AssertRefused(chain, "more than 64 levels deep");
        AssertRefused(string.Join('\n', Enumerable.Reverse(chain.Split('\n'))), "more than 64 levels deep");
    }

    /// <summary>Quadratic work would copy the text for each piece, which allocates many gigabytes.</summary>
    [Theory]
    [InlineData("", "# x\n", "a = 1")]
    [InlineData("a =", "\n", "1")]
    [InlineData("a", "\n", "{}")]
    [InlineData("a = ", "include", "")]
    [InlineData("a = x", "\u201C", "")]
    [InlineData("a = x", "${?PAXI_TEST_GONE}", "")]
    public void Work_grows_with_the_length(string start, string piece, string end)
    {
        var text = start + Repeat(piece, 50_000) + end;
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.True(HoconText.Parse("test", text).HasPath("a"));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1_000L * text.Length);
    }

    [Fact]
    public void Includes_and_variables_are_limited_together()
    {
        Write("small.hocon", "akka.x = 1");
        Write("many.hocon", Repeat("include \"small.hocon\"\n", 40));
        Write("large.hocon", new string('#', HoconLimits.MaxFileBytes));
        SetVariable("PAXI_TEST_LONG", new string('x', 10_000));
        (string Line, int Count, string Problem)[] files =
        [
            ("include \"many.hocon\"\n", 40, "test.hocon includes files more than 1000 times"),
            ("include \"large.hocon\"\n", 5, "test.hocon has more than 4194304 characters"),
            ("akka.x = ${PAXI_TEST_LONG}\n", 500, "test.hocon has more than 4194304 characters"),
        ];
        Assert.All(files, file =>
        {
            var fault = Assert.Throws<ConfigurationException>(() => Load(Repeat(file.Line, file.Count)));
            Assert.Contains(file.Problem, fault.Message, StringComparison.Ordinal);
        });
    }

    [Fact]
    public void The_listed_replicas_are_limited()
    {
        var lines = Enumerable.Range(1, 1_001).Select(static n => $"paxi.address.\"{n}.1\"=\"akka.tcp://paxi@h:{n}\"");
        Assert.StartsWith(
            "paxi.address lists 1001 replicas; the limit is 1000", Refused(string.Join('\n', lines)),
            StringComparison.Ordinal);
    }

    [LinuxFact]
    public async Task A_reload_is_refused_for_a_cycle_or_a_pipe()
    {
        var path = Write("main.hocon", $"paxi {{ {Three} }}");
        var reload = PaxiSettings.Load(path, SettingsOverrides.None).Access.ReadAgain!;
        await ExternalProgram.RunAsync("mkfifo", Path.Combine(Directory, "pipe"));

        Write("main.hocon", "paxi.access.users = ${paxi.access}");
        Assert.Contains("cycle", Assert.Throws<ConfigurationException>(reload).Message, StringComparison.Ordinal);
        Write("main.hocon", "include \"pipe\"");
        Assert.Contains("is empty", Assert.Throws<ConfigurationException>(reload).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_peer_cannot_share_a_key_of_any_depth()
    {
        var shared = new Dictionary<string, string> { ["protocol" + Repeat(".a", 100_000)] = "1" };
        var replicas = LoadPaxi("").Replicas;
        var fault = Assert.Throws<ConfigurationException>(() => SharedSettings.Create("peer", replicas, shared));
        Assert.EndsWith("more than 64 levels deep (peer)", fault.Message, StringComparison.Ordinal);
    }

    private static string Repeat(string piece, int count) => string.Concat(Enumerable.Repeat(piece, count));

    /// <param name="next">The value of each further key, in which P stands for the previous key.</param>
    private static string Chain(string first, string next, int length) => $"a0 = {first}\n" + string.Concat(
        from n in Enumerable.Range(1, length)
        select $"a{n} = {next.Replace("P", $"a{n - 1}", StringComparison.Ordinal)}\n");

    private static void AssertRefused(string text, string problem)
    {
        var message = Assert.Throws<ConfigurationException>(() => HoconText.Parse("test", text)).Message;
        Assert.Contains(problem, message, StringComparison.Ordinal);
        Assert.InRange(message.Length, 1, 300);
    }
}
