using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Security;
using Xunit;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Actors.Tests.Security;

public sealed class AccessRulesTests : IDisposable
{
    private const string Secret = "s3cr3t-9f2c";

    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Fact]
    public void Without_users_everybody_may_do_everything()
    {
        var rules = Read("");

        Assert.False(rules.IsOn);
        Assert.Null(rules.OwnToken);
        Assert.Equal(Permissions.All, rules.Identify("any", null)?.Permissions);
    }

    [Fact]
    public void A_token_is_known_by_its_text_its_digest_or_its_file()
    {
        File.WriteAllText(_file, "third\n");
        var rules = Read($$"""
            anonymous = [read]
            users {
              a { token = first, may = [write, faults] }
              b { token-sha256 = {{Convert.ToHexString(SHA256.HashData("second"u8))}}, may = [] }
              c { token-file = {{SettingsLoader.Quote(_file)}}, may = replicate }
            }
            """);

        rules.RequireTokens();
        Assert.Equal(new Caller("a", Permissions.Read | Permissions.Write | Permissions.Faults), rules.Identify("first", null));
        Assert.Equal(new Caller("b", Permissions.Read), rules.Identify("second", null));
        Assert.Equal(new Caller("c", Permissions.All), rules.Identify("third", null));
        Assert.Equal(new Caller("anonymous", Permissions.Read), rules.Identify(null, null));
        Assert.Null(rules.Identify("firs", null));
    }

    [Theory]
    [InlineData("CN=App", null, "app")]
    [InlineData("CN=other, O=x", "b.example", "nodes")]
    [InlineData("OU=app", null, "anonymous")]
    [InlineData("CN=app.example", "*.example", "anonymous")]
    public void A_certificate_is_known_by_its_common_name_or_a_DNS_name(string subject, string? dns, string name)
    {
        var rules = Read("users { app { certificate = app, may = [read] }\n nodes { certificate = [\"a.example\", \"b.example\"], may = [] } }");
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(subject, key, HashAlgorithmName.SHA256);
        if (dns is not null)
        {
            var names = new SubjectAlternativeNameBuilder();
            names.AddDnsName(dns);
            request.CertificateExtensions.Add(names.Build());
        }

        using var certificate = request.CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(100));

        Assert.Equal(name, rules.Identify(null, certificate)?.Name);
        Assert.Null(rules.Identify("wrong", certificate));
    }

    [Fact]
    public void Users_of_etcd_keep_dotted_names_and_a_shared_password_with_spaces()
    {
        File.WriteAllText(_file, "pass wörd \n");
        var user = $"{{ password-file = {SettingsLoader.Quote(_file)}, may = [read] }}";
        var rules = Read($"users {{ \"svc.billing\" {user}\n other {user} }}");

        Assert.Equal("svc.billing", rules.Identify(rules.LogIn("svc.billing", "pass wörd "), null)?.Name);
        Assert.Equal("other", rules.Identify(rules.LogIn("other", "pass wörd "), null)?.Name);
        Assert.Null(rules.LogIn("other", "pass wörd"));
    }

    [Fact]
    public void The_own_token_is_the_option_else_the_variable_else_the_configuration()
    {
        File.WriteAllText(_file, "option");

        Assert.Equal("option", Read("token = written", _file, "variable").OwnToken);
        Assert.Equal("variable", Read("token = written", null, "variable").OwnToken);
        Assert.Equal("written", Read("token = written", null, "").OwnToken);
    }

    [Fact]
    public void A_users_file_that_is_missing_stops_a_replica_and_no_client()
    {
        var rules = Read($"users.a {{ token-file = {Secret}, may = [read] }}");

        Assert.Null(rules.Identify(Secret, null));
        Assert.Equal("paxi.access.users.a.token-file does not name an existing file (here)", Assert.Throws<ConfigurationException>(rules.RequireTokens).Message);
    }

    [Theory]
    [InlineData("anonymous = [read]", "must be [read, write] without users")]
    [InlineData("anonymous = [read, write, members]", "must be [read, write] without users")]
    [InlineData("users.a { token = S }", "users.a.may is missing")]
    [InlineData("users.a { may = [read] }", "needs one of token")]
    [InlineData("users.a { token = \"\", may = [read] }", "needs one of token")]
    [InlineData("users.a { token = S, may = [S] }", "a list of read, write, members, faults, replicate")]
    [InlineData("users.a { token-sha256 = S, may = [] }", "64 hexadecimal digits")]
    [InlineData("users.a { tokn = S, may = [] }", "did you mean token?")]
    [InlineData("users.a = S", "is a section")]
    [InlineData("users { a { token = S, may = [] }\n b { token = S, may = [] } }", "a and b have the same token")]
    [InlineData("token = \"S S\"", "does not contain a valid token")]
    [InlineData("token-file = S", "does not name an existing file")]
    public void An_error_message_never_contains_the_token(string access, string said)
    {
        var message = Assert.Throws<ConfigurationException>(() => Read(access.Replace("S", Secret, StringComparison.Ordinal))).Message;

        Assert.Contains(said, message, StringComparison.Ordinal);
        Assert.DoesNotContain(Secret, message, StringComparison.Ordinal);
    }

    [Fact]
    public void Any_section_is_refused_in_a_line_or_gives_no_right_to_a_stranger()
    {
        string[] keys = ["token", "token-file", "token-sha256", "certificate", "may", "users", "a", "b", Secret];
        string[] values = [Secret, "\"\"", "null", "[]", "[read]", "[[read]]", "[{}]", "[null]", "{}", "read", "7", $"[{Secret}]"];
        var (random, taken) = (new Random(25), 0);
        string Entries(int depth) => string.Join("\n", random.GetItems(keys, random.Next(4)).Distinct().Select(key =>
            depth > 0 && random.Next(3) == 0 ? $"{key} {{\n{Entries(depth - 1)}\n}}" : $"{key} = {values[random.Next(values.Length)]}"));

        for (var round = 0; round < 2000; round++)
        {
            try
            {
                var rules = Read($"users.a {{\nmay = [write]\ncertificate = c\n{Entries(1)}\n}}\n{(round % 2 == 0 ? "" : Entries(2))}\n");
                Assert.True(!rules.IsOn || (rules.Identify("", null)?.Permissions == Permissions.None && rules.Identify("x", null) is null));
                taken++;
            }
            catch (ConfigurationException fault)
            {
                Assert.Matches(@"^paxi\.access[^\n]* \(here\)\z", fault.Message);
                Assert.DoesNotContain(Secret, fault.Message.Replace($"users.{Secret}", "", StringComparison.Ordinal), StringComparison.Ordinal);
            }
        }

        Assert.InRange(taken, 100, 1900);
    }

    [Fact]
    public void The_section_is_never_handed_out()
    {
        File.WriteAllText(_file, $"paxi.access {{ token = {Secret}, users.a {{ token = {Secret}, may = [read] }} }}");
        var settings = PaxiSettings.Load(_file, new SettingsOverrides { Zones = 1, Nodes = 1 });

        Assert.Equal("a", settings.Access.Identify(Secret, null)?.Name);
        Assert.Empty(SharedSettings.Of(settings, "paxos"));
        Assert.False(SharedSettings.Create("there", settings.Replicas, [new("access.users.a.token", "x")]).Access.IsOn);
    }

    private static AccessRules Read(string access, string? tokenFile = null, string? variable = null) =>
        new AccessSection(Reference.Section(ConfigurationFactory.ParseString($"access {{\n{access}\n}}")), "here").Read(tokenFile, variable);
}
