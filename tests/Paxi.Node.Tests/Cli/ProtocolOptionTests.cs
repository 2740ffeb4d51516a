using System.Collections.Immutable;
using System.Reflection;
using System.Reflection.Emit;
using System.Text;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Node.Cli;
using Paxi.Protocols;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>Loaded protocols stay in the process, so each test gives its own names to its protocols.</summary>
public sealed class ProtocolOptionTests : CommandLineSpec
{
    private static readonly string[] Small = ["--zones", "1", "--ops", "5", "--clients", "1", "--faults", "none"];

    /// <summary>Windows cannot delete a loaded assembly, so each test run deletes those of the previous one.</summary>
    private static readonly Lazy<string> s_folder = new(static () =>
    {
        var folder = Directory.CreateDirectory(Path.Combine(AppContext.BaseDirectory, "emitted"));
        Array.ForEach(folder.GetFiles(), static file => file.Delete());
        return folder.FullName;
    });

    [Fact]
    public async Task The_only_protocol_of_a_file_is_simulated()
    {
        var ran = await RunAsync(["simulate", "--protocol", Emit("only"), .. Small]);

        Assert.Equal((0, ""), (ran.Status, ran.Error));
        Assert.StartsWith("only, 1 zones of 3 replicas", ran.Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("not-loaded", false)]
    [InlineData("wpaxos", true)]
    public void A_restore_need_not_know_the_protocol_of_its_cluster(string algorithm, bool warns)
    {
        using var error = new StringWriter();
        var settings = PaxiSettings.Load(null, new SettingsOverrides { Algorithm = algorithm, Zones = 1, Nodes = 3 });

        RevisionBump.WarnWithoutFloor(error.WriteLine, new(settings));

        Assert.Equal(warns, error.ToString().Contains("revision-floor", StringComparison.Ordinal));
    }

    [Fact]
    public async Task One_of_several_protocols_must_be_selected()
    {
        var file = Emit("first", "second");

        Assert.StartsWith(
            $"paxi up: {file} has 2 protocols; add --algorithm with first or second",
            await ErrorOfAsync("up", "--protocol", file),
            StringComparison.Ordinal);
        Assert.StartsWith(
            $"paxi server: --algorithm is 'third', but {file} has only first, second",
            await ErrorOfAsync("server", "--id", "1.1", "--algorithm", "third", "--protocol", file),
            StringComparison.Ordinal);
        var ran = await RunAsync(["simulate", "--algorithm", "second", "--protocol", file, .. Small]);
        Assert.StartsWith("second, ", ran.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_transcript_starts_a_protocol_of_the_file()
    {
        var transcript = Write("scenario.txt", "start scripted zones=1 nodes=3\n----\n");

        var ran = await RunAsync(
            "simulate", "--protocol", Emit("scripted"), "--transcript", transcript, "--film", PathOf("film.html"));

        Assert.Equal((0, ""), (ran.Status, ran.Error));
    }

    [Theory]
    [InlineData("", "it has no protocol, which is a public class that implements IProtocol")]
    [InlineData("wpaxos", "Protocol0 has the name 'wpaxos', which belongs to a built-in protocol; change its Name")]
    [InlineData("twice,twice", "Protocol1 has the name 'twice', which belongs to Protocol0 in ")]
    [InlineData("my.paxos", "Protocol0 has the name 'my.paxos', but a name consists of letters")]
    [InlineData("throws", "the constructor of a protocol threw InvalidOperationException: no such luck")]
    public Task A_file_without_a_usable_protocol_is_refused(string names, string error) =>
        AssertRefusedAsync(Emit(names.Split(',', StringSplitOptions.RemoveEmptyEntries)), error);

    [Fact]
    public async Task A_missing_file_and_a_file_that_is_no_assembly_are_refused()
    {
        await AssertRefusedAsync(PathOf("missing.dll"), "there is no such file; build the project");
        await AssertRefusedAsync(Write("text.dll", "text"), "it is not a .NET assembly");
    }

    /// <summary>The missing type and member are used only by a method that never runs.</summary>
    [Theory]
    [InlineData(nameof(QuorumSystem.Majority), "Majorizy", "Majorizy.*built against another version, and this program")]
    [InlineData(nameof(QuorumSystem), "QuorumSyztem", "QuorumSyztem.*built against another version, and this program")]
    [InlineData("Paxi.Node.Tests", "Gone.Node.Tests", "it needs Gone.Node.Tests, .*which is not in its folder")]
    public async Task What_the_file_uses_and_this_program_lacks_is_named(string name, string renamed, string error)
    {
        var file = Emit("unfit");
        var bytes = Encoding.Latin1.GetString(File.ReadAllBytes(file)).Replace(name, renamed, StringComparison.Ordinal);
        File.WriteAllBytes(file, Encoding.Latin1.GetBytes(bytes));

        Assert.Matches(error, await ErrorOfAsync("simulate", "--protocol", file));
    }

    private async Task AssertRefusedAsync(string file, string error) => Assert.StartsWith(
        $"paxi simulate: --protocol {file}: {error}",
        await ErrorOfAsync("simulate", "--protocol", file),
        StringComparison.Ordinal);

    /// <summary>Writes an assembly with a subclass of <see cref="RenamedPaxos"/> for each name.</summary>
    private string Emit(params string[] names)
    {
        var own = $"Emitted{Guid.NewGuid():N}";
        var assembly = new PersistedAssemblyBuilder(new AssemblyName(own), typeof(object).Assembly);
        var module = assembly.DefineDynamicModule(own);
        foreach (var (index, name) in names.Index())
        {
            var type = module.DefineType($"Protocol{index}", TypeAttributes.Public, typeof(RenamedPaxos));
            var code = type.DefineConstructor(MethodAttributes.Public, CallingConventions.Standard, [])
                .GetILGenerator();
            code.Emit(OpCodes.Ldarg_0);
            code.Emit(OpCodes.Ldstr, name);
            code.Emit(OpCodes.Call, typeof(RenamedPaxos).GetConstructors()[0]);
            code.Emit(OpCodes.Ret);
            code = type.DefineMethod("Unused", MethodAttributes.Static).GetILGenerator();
            code.Emit(OpCodes.Ldtoken, typeof(QuorumSystem).GetMethod(nameof(QuorumSystem.Majority))!);
            code.Emit(OpCodes.Pop);
            code.Emit(OpCodes.Ret);
            type.CreateType();
        }

        var path = Path.Combine(s_folder.Value, $"{own}.dll");
        assembly.Save(path);
        return path;
    }
}

public class RenamedPaxos(string name) : IProtocol
{
    private readonly IProtocol _paxos = ProtocolList.Find("paxos");

    public string Name { get; } = name == "throws" ? throw new InvalidOperationException("no such luck") : name;

    public ProtocolPromises Promises => _paxos.Promises;

    public IReadOnlyList<RoleDefinition> Roles => _paxos.Roles;

    public string ProposerRole => _paxos.ProposerRole;

    public bool ProposesAnywhere => false;

    public string ReaderRole => _paxos.ReaderRole;

    public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) =>
        _paxos.CreateQuorums(members, settings);

    public void RegisterMessages(WireRegistry registry) => _paxos.RegisterMessages(registry);

    public void Validate(ReplicaContext context) => _paxos.Validate(context);
}
