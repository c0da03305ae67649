CREATE TABLE `dead_letters` (
  `id` bigint(20) NOT NULL AUTO_INCREMENT,
  `attempt` int(11) NOT NULL,
  `due_at` datetime(6) NOT NULL,
  `locked_until` datetime(6) DEFAULT NULL,
  `headers` text NOT NULL,
  `payload` text NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB AUTO_INCREMENT=2 DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `dead_letters` VALUES
(1,2,'2020-01-15 12:00:35.506637',NULL,'{}','echo old letter >letter; [ \"$ERA\" = new ]');
CREATE TABLE `django_migrations` (
  `id` bigint(20) NOT NULL AUTO_INCREMENT,
  `app` varchar(255) NOT NULL,
  `name` varchar(255) NOT NULL,
  `applied` datetime(6) NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB AUTO_INCREMENT=3 DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `django_migrations` VALUES
(1,'rowq','0001_baseline','2020-01-15 12:00:30.530033'),
(2,'rowq','0002_rules','2020-01-15 12:00:30.544930');
CREATE TABLE `letters` (
  `id` bigint(20) NOT NULL AUTO_INCREMENT,
  `attempt` int(11) NOT NULL,
  `due_at` datetime(6) NOT NULL,
  `locked_until` datetime(6) DEFAULT NULL,
  `headers` text NOT NULL,
  `payload` text NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB AUTO_INCREMENT=3 DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
CREATE TABLE `names` (
  `name` varchar(64) NOT NULL,
  `id` bigint(20) NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `names` VALUES
('after-group',24),
('cancelled',5),
('dead',2),
('deferred',12),
('dependent',7),
('django-dead',38),
('django-done',37),
('django-later',39),
('django-sleep',41),
('django-unique',40),
('done',1),
('due',14),
('early-member',22),
('event',18),
('expired',4),
('handled',10),
('late-member',23),
('long-sleep',16),
('moved',9),
('orphan',3),
('parallel',21),
('paused',25),
('python-dead',35),
('python-done',27),
('python-doomed',36),
('python-later',29),
('python-parent',34),
('python-saga',33),
('python-signal',31),
('python-sleep',28),
('python-step-retry',32),
('python-unique',30),
('refused',26),
('retrying',8),
('running',11),
('scheduled',6),
('signal',17),
('sleep',15),
('step-retry',20),
('timeout',19),
('window',13);
CREATE TABLE `rowq_cancel_requests` (
  `table_name` varchar(64) NOT NULL,
  `id` varchar(64) NOT NULL,
  `job_id` text NOT NULL,
  `action` text NOT NULL,
  `fingerprint` bigint(20) NOT NULL,
  `requested_ms` bigint(20) NOT NULL,
  PRIMARY KEY (`table_name`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
CREATE TABLE `rowq_counters` (
  `table_name` varchar(64) NOT NULL,
  `minute_ms` bigint(20) NOT NULL,
  `queue` varchar(255) NOT NULL,
  `started` bigint(20) NOT NULL,
  `succeeded` bigint(20) NOT NULL,
  `retried` bigint(20) NOT NULL,
  `dead` bigint(20) NOT NULL,
  `waits` bigint(20) NOT NULL,
  `total_wait_ms` bigint(20) NOT NULL,
  `max_wait_ms` bigint(20) NOT NULL,
  `dropped` bigint(20) NOT NULL DEFAULT 0,
  PRIMARY KEY (`table_name`,`minute_ms`,`queue`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_counters` VALUES
('letters',1579089600000,'',2,1,0,1,2,189,112,0),
('rowq_jobs',1579089600000,'django',3,1,0,1,3,4116,1387,0),
('rowq_jobs',1579089600000,'python',9,3,1,1,9,7505,1181,0),
('rowq_jobs',1579089600000,'shell',15,3,3,3,15,1904,173,0);
CREATE TABLE `rowq_death_hooks` (
  `table_name` varchar(64) NOT NULL,
  `queue` varbinary(300) NOT NULL,
  `kind` varbinary(300) NOT NULL,
  `hook_kind` text NOT NULL,
  `hook_queue` text NOT NULL,
  `copied_columns` text NOT NULL,
  `declaration` text NOT NULL,
  PRIMARY KEY (`table_name`,`queue`,`kind`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_death_hooks` VALUES
('rowq_jobs',0x707974686F6E,0x7461736B732E66726167696C65,'rowq.on_death:tasks.fragile','','partition_key\npriority\npayload','37ebf523de1518a4');
CREATE TABLE `rowq_history` (
  `ended_us` bigint(20) NOT NULL,
  `writer` int(11) NOT NULL,
  `attempt` int(11) NOT NULL,
  `table_name` varchar(64) NOT NULL,
  `job_id` varchar(255) NOT NULL,
  `outcome` varchar(255) NOT NULL,
  `queue` varchar(255) NOT NULL,
  `kind` varchar(255) DEFAULT NULL,
  `partition_key` text DEFAULT NULL,
  `unique_key` text DEFAULT NULL,
  `worker` text DEFAULT NULL,
  `priority` bigint(20) DEFAULT NULL,
  `run_us` bigint(20) DEFAULT NULL,
  `wait_us` bigint(20) DEFAULT NULL,
  `truncated` int(11) DEFAULT NULL,
  `error` text DEFAULT NULL,
  `log` mediumtext DEFAULT NULL,
  `headers` mediumtext DEFAULT NULL,
  `payload` mediumblob DEFAULT NULL,
  `incarnation` varchar(16) DEFAULT NULL,
  PRIMARY KEY (`table_name`,`ended_us`,`writer`),
  KEY `rowq_history_job_id` (`job_id`,`ended_us`,`writer`),
  KEY `rowq_history_kind` (`kind`,`ended_us`,`writer`),
  KEY `rowq_history_outcome` (`outcome`,`ended_us`,`writer`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_history` VALUES
(1579089630909444,504895406,1,'rowq_jobs','1','succeeded','shell',NULL,NULL,NULL,'host:19518',0,49628,138919,NULL,NULL,NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E316420646F6E65202D2D202E2F64696420646F6E6520,'6d530c5258729c7e'),
(1579089631204432,1412029326,1,'rowq_jobs','2','dead','shell',NULL,NULL,NULL,'host:19554',0,51809,172569,NULL,'exit status 1',NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E31642064656164202D2D202E2F6469642064656164203B205B20222445524122203D206E6577205D,'2035ed0ff58fc1cb'),
(1579089631218606,1412029326,0,'rowq_jobs','3','dead','shell',NULL,NULL,NULL,'host:19554',0,NULL,NULL,NULL,'its parent job 2 is dead',NULL,NULL,0x6563686F206F727068616E,'6b7af32eef733761'),
(1579089631379189,1698058139,0,'rowq_jobs','4','expired','shell',NULL,NULL,NULL,'host:19585',0,NULL,NULL,NULL,NULL,NULL,NULL,0x6563686F2065787069726564,'319b7d86c249513e'),
(1579089631636147,853058284,0,'rowq_jobs','5','cancelled','shell',NULL,NULL,NULL,'host:19622',0,NULL,NULL,NULL,NULL,NULL,NULL,0x6563686F2063616E63656C6C6564,'7be2efc8f123fbb0'),
(1579089632022805,866398532,1,'rowq_jobs','8','failed','shell',NULL,NULL,NULL,'host:19647',0,5622,125292,NULL,'exit status 1',NULL,NULL,0x6563686F20617474656D70742024524F57515F415454454D50543B205B20222445524122203D206E6577205D,'50bc0298113125c9'),
(1579089632275151,1845187775,1,'rowq_jobs','9','dead','shell',NULL,NULL,NULL,'host:19674',0,41424,117976,NULL,'exit status 1',NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E3164206D6F766564202D2D202E2F646964206D6F766564203B205B20222445524122203D206E6577205D,'3dae0de4befcab89'),
(1579089632519686,595089701,1,'rowq_jobs','10','dead','shell',NULL,NULL,NULL,'host:19705',0,47675,119956,NULL,'exit status 1',NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E31642068616E646C6564202D2D202E2F6469642068616E646C6564203B205B20222445524122203D206E6577205D,'5dc7184e38f68664'),
(1579089633039513,999614962,1,'rowq_jobs','13','succeeded','shell',NULL,NULL,'w','host:19772',0,4053,133075,NULL,NULL,NULL,NULL,0x6563686F2077696E646F77,'79945ece6f4b9742'),
(1579089633448317,1159307899,1,'rowq_jobs','15','suspended','shell',NULL,NULL,NULL,'host:19809',0,79403,130915,NULL,NULL,NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E316420736C6565702D31202D2D202E2F64696420736C6565702D31203B20726F7771206A6F6220736C656570206E61702031643B20726F77712073746570202D2D6261636B6F66662031642E2E316420736C6565702D32202D2D202E2F64696420736C6565702D3220,'6cf4cdd87febb9ec'),
(1579089633707323,2052922283,1,'rowq_jobs','16','suspended','shell',NULL,NULL,NULL,'host:19842',0,75690,115969,NULL,NULL,NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E3164206C6F6E672D736C6565702D31202D2D202E2F646964206C6F6E672D736C6565702D31203B20726F7771206A6F6220736C656570206E6170203336303030643B20726F77712073746570202D2D6261636B6F66662031642E2E3164206C6F6E672D736C6565702D32202D2D202E2F646964206C6F6E672D736C6565702D3220,'5cc7fe821232e29c'),
(1579089633955918,1617430504,1,'rowq_jobs','17','suspended','shell',NULL,NULL,NULL,'host:19875',0,73780,113974,NULL,NULL,NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E3164207369676E616C2D31202D2D202E2F646964207369676E616C2D31203B20726F7771206A6F6220776169742D666F722D7369676E616C20676F3B206563686F3B20726F77712073746570202D2D6261636B6F66662031642E2E3164207369676E616C2D32202D2D202E2F646964207369676E616C2D3220,'68145cf0b9a20e74'),
(1579089634216123,1843122221,1,'rowq_jobs','18','suspended','shell',NULL,NULL,NULL,'host:19908',0,77799,111692,NULL,NULL,NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E3164206576656E742D31202D2D202E2F646964206576656E742D31203B20726F7771206A6F6220776169742D666F722D6576656E7420706169643B206563686F3B20726F77712073746570202D2D6261636B6F66662031642E2E3164206576656E742D32202D2D202E2F646964206576656E742D3220,'59e979199e228533'),
(1579089634471980,82271703,1,'rowq_jobs','19','suspended','shell',NULL,NULL,NULL,'host:19949',0,76037,119570,NULL,NULL,NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E31642074696D656F75742D31202D2D202E2F6469642074696D656F75742D31203B20726F7771206A6F6220776169742D666F722D6576656E74206E65766572202D2D74696D656F75742031643B206563686F20243F3B20726F77712073746570202D2D6261636B6F66662031642E2E31642074696D656F75742D32202D2D202E2F6469642074696D656F75742D3220,'32b0fd30fe8a0c9a'),
(1579089634758431,1218579314,1,'rowq_jobs','20','failed','shell',NULL,NULL,NULL,'host:19982',0,88168,123057,NULL,'step \"step-retry-2\" failed: exit status 1',NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E316420737465702D72657472792D31202D2D202E2F64696420737465702D72657472792D31203B20726F77712073746570202D2D6261636B6F66662031642E2E316420737465702D72657472792D32202D2D202E2F64696420737465702D72657472792D32206F6C64,'15346cc86e505036'),
(1579089634994476,2136919779,1,'rowq_jobs','21','failed','shell',NULL,NULL,NULL,'host:20017',0,47925,120053,NULL,'step \"all/member-2 old\" failed: exit status 1',NULL,NULL,0x7072696E746620276D656D6265722D315C6E6D656D6265722D32206F6C645C6E27207C20726F77712073746570202D2D65616368202D2D6261636B6F66662031642E2E316420616C6C202D2D207368202D6320272E2F6469642024302720,'5a40428bca0aa6c5'),
(1579089635189488,1008614222,1,'rowq_jobs','22','succeeded','shell',NULL,NULL,NULL,'host:20053',0,4430,120827,NULL,NULL,NULL,NULL,0x6563686F206561726C79,'48e290f4d41908c7'),
(1579089636626585,1815567236,1,'rowq_jobs','26','snoozed','shell',NULL,'r',NULL,'host:20194',0,7444,138794,NULL,NULL,NULL,NULL,0x5B20222445524122203D206E6577205D207C7C206563686F20736E6F6F7A652031682070617573653D6B6579203E24524F57515F4F5554434F4D45,'4a3ce336687f8cbe'),
(1579089637807138,1883220398,1,'rowq_jobs','27','succeeded','python','tasks.order',NULL,NULL,'host:20225',0,197010,856274,NULL,NULL,NULL,NULL,0x7B226E616D65223A22707974686F6E2D646F6E65222C22616D6F756E74223A2231322E3530222C226174223A22323031392D30352D30345430333A30323A30315A222C226E617073223A66616C73657D,'68b37a425876952b'),
(1579089637822554,1883220398,1,'rowq_jobs','28','suspended','python','tasks.order',NULL,NULL,'host:20225',0,9483,1057834,NULL,NULL,NULL,NULL,0x7B226E616D65223A22707974686F6E2D736C656570222C22616D6F756E74223A2231322E3530222C226174223A22323031392D30352D30345430333A30323A30315A222C226E617073223A747275657D,'d36e7cbeec6fa5d'),
(1579089637835592,1883220398,1,'rowq_jobs','31','suspended','python','tasks.approve',NULL,NULL,'host:20225',0,7765,1064374,NULL,NULL,NULL,NULL,0x7B7D,'78fb2f2b4138df1a'),
(1579089637851369,1883220398,1,'rowq_jobs','32','failed','python','tasks.ship',NULL,NULL,'host:20225',0,10632,1076522,NULL,'step \"ship\" failed with OSError: Traceback (most recent call last):\n  File \"/srv/mariadb/tasks.py\", line 27, in did\n    raise OSError(f\"{name} has failed\")\nOSError: python-ship has failed\n',NULL,NULL,0x7B7D,'5ae9d7c42e79ea6a'),
(1579089637865286,1883220398,1,'rowq_jobs','33','failed','python','tasks.saga',NULL,NULL,'host:20225',0,NULL,NULL,NULL,'step \"charge\" failed with declined: Traceback (most recent call last):\n  File \"/srv/mariadb/tasks.py\", line 36, in decline\n    raise rowq.StepFailed(\"declined\", did(name), {\"code\": 51})\nrowq.StepFailed: declined: old python-charge\n',NULL,NULL,0x7B7D,'51d360c5679c6ba1'),
(1579089637872801,1883220398,1,'rowq_jobs','33','suspended','python','tasks.saga',NULL,NULL,'host:20225',0,16734,1090877,NULL,NULL,NULL,NULL,0x7B7D,'51d360c5679c6ba1'),
(1579089637938971,1883220398,1,'rowq_jobs','34','suspended','python','tasks.parent',NULL,NULL,'host:20225',0,59291,1113672,NULL,NULL,NULL,NULL,0x7B7D,'5dbd53ee28609ffd'),
(1579089637951938,1883220398,1,'rowq_jobs','35','dead','python','tasks.fragile',NULL,NULL,'host:20225',0,4086,1180906,NULL,'the task raised OSError: Traceback (most recent call last):\n  File \"/srv/mariadb/tasks.py\", line 90, in fragile\n    raise OSError(f\"{name} has failed\")\nOSError: old has failed\n',NULL,NULL,0x7B226E616D65223A226F6C64227D,'18a97c5416045e6a'),
(1579089637965541,1883220398,1,'rowq_jobs','42','succeeded','python','tasks.echo',NULL,NULL,'host:20225',0,862,50846,NULL,NULL,NULL,NULL,0x7B2274657874223A226561726C79227D,'2d78d589430a3cc2'),
(1579089637972252,1883220398,1,'rowq_jobs','44','succeeded','python','rowq.on_death:tasks.fragile',NULL,NULL,'host:20225',0,800,13131,NULL,NULL,NULL,'{\"rowq_death\":{\"id\":35,\"kind\":\"tasks.fragile\",\"queue\":\"python\",\"state\":\"dead\",\"attempt\":1,\"error\":\"the task raised OSError: Traceback (most recent call last):\\n  File \\\"/srv/mariadb/tasks.py\\\", line 90, in fragile\\n    raise OSError(f\\\"{name} has failed\\\")\\nOSError: old has failed\\n\"}}',0x7B226E616D65223A226F6C64227D,'3c5fe02bdd83a86a'),
(1579089638158095,1394754585,1,'rowq_jobs','37','succeeded','django','shop.tasks.welcome',NULL,NULL,'host:20226',0,30699,1347288,NULL,NULL,NULL,NULL,0x7B2261726773223A5B22616461225D2C226B7761726773223A7B7D2C227072696F72697479223A302C2272756E5F6166746572223A6E756C6C2C22656E7175657565645F6174223A22323032302D30312D31355431323A30303A33362E3736383330302B30303A3030227D,'643999b5c63f5e1a'),
(1579089638169997,1394754585,1,'rowq_jobs','38','dead','django','shop.tasks.refuse',NULL,NULL,'host:20226',0,5233,1382226,NULL,'the task raised ValueError: Traceback (most recent call last):\n  File \"/srv/mariadb/shop/tasks.py\", line 19, in refuse\n    raise ValueError(f\"not {name}\")\nValueError: not eve\n',NULL,NULL,0x7B2261726773223A5B22657665225D2C226B7761726773223A7B7D2C227072696F72697479223A302C2272756E5F6166746572223A6E756C6C2C22656E7175657565645F6174223A22323032302D30312D31355431323A30303A33362E3738313632392B30303A3030227D,'2c58e429aa525257'),
(1579089638212143,1394754585,1,'rowq_jobs','41','suspended','django','shop.tasks.remind',NULL,NULL,'host:20226',0,30573,1387214,NULL,NULL,NULL,NULL,0x7B2261726773223A5B5D2C226B7761726773223A7B7D2C227072696F72697479223A302C2272756E5F6166746572223A6E756C6C2C22656E7175657565645F6174223A22323032302D30312D31355431323A30303A33362E3739333333352B30303A3030227D,'17216ed213bb5e30');
CREATE TABLE `rowq_history_settings` (
  `table_name` varchar(64) NOT NULL,
  `queue` varchar(255) NOT NULL,
  `settings` text NOT NULL,
  PRIMARY KEY (`table_name`,`queue`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_history_settings` VALUES
('rowq_jobs','secret','{\"queue\":\"secret\",\"payload_bytes\":0}');
CREATE TABLE `rowq_jobs` (
  `id` bigint(20) NOT NULL AUTO_INCREMENT,
  `queue` varchar(255) NOT NULL DEFAULT 'default',
  `kind` varchar(255) DEFAULT NULL,
  `partition_key` varchar(255) DEFAULT NULL,
  `priority` int(11) NOT NULL DEFAULT 0,
  `retry_after` datetime(6) NOT NULL DEFAULT utc_timestamp(6),
  `attempt` int(11) NOT NULL DEFAULT 1,
  `locked_until` datetime(6) DEFAULT NULL,
  `unique_key` varbinary(255) DEFAULT NULL,
  `unique_slot` bigint(20) DEFAULT NULL,
  `processed_at` datetime(6) DEFAULT NULL,
  `failed_at` datetime(6) DEFAULT NULL,
  `errors` longtext DEFAULT NULL CHECK (json_valid(`errors`)),
  `headers` longtext NOT NULL DEFAULT '{}' CHECK (json_valid(`headers`)),
  `payload` longtext NOT NULL,
  `created_at` datetime(6) NOT NULL DEFAULT utc_timestamp(6),
  PRIMARY KEY (`id`),
  UNIQUE KEY `rowq_jobs_unique_key` (`unique_slot`,`unique_key`,`queue`),
  KEY `rowq_jobs_claim_pending` (`queue`,`processed_at`,`failed_at`,`priority`,`retry_after`,`id`)
) ENGINE=InnoDB AUTO_INCREMENT=45 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_jobs` VALUES
(1,'shell',NULL,NULL,0,'2020-01-15 12:00:30.720763',2,NULL,NULL,NULL,'2020-01-15 12:00:30.909597',NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq step --backoff 1d..1d done -- ./did done ','2020-01-15 12:00:30.720763'),
(2,'shell',NULL,NULL,0,'2020-01-15 12:00:30.979950',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:31.204576','[{\"attempt\": 1, \"message\": \"exit status 1\", \"time\": \"2020-01-15 12:00:31.204165Z\", \"worker\": \"host:19554\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','rowq step --backoff 1d..1d dead -- ./did dead ; [ \"$ERA\" = new ]','2020-01-15 12:00:30.979950'),
(3,'shell',NULL,NULL,0,'2200-01-01 12:00:00.000000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:31.217959','[{\"message\": \"its parent job 2 is dead\", \"time\": \"2020-01-15 12:00:31.211968Z\", \"worker\": \"host:19554\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"after\":true}}','echo orphan','2020-01-15 12:00:31.033951'),
(4,'shell',NULL,NULL,0,'2020-01-15 12:00:31.284661',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:31.379386','[{\"attempt\": 1, \"message\": \"expired before it started\", \"time\": \"2020-01-15 12:00:31.378697Z\", \"worker\": \"host:19585\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"expires_at\":\"2020-01-15 12:00:31.285135\",\"table\":\"rowq_jobs\"}}','echo expired','2020-01-15 12:00:31.284661'),
(5,'shell',NULL,NULL,0,'2020-01-15 12:00:31.594581',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:31.636147','[{\"message\": \"cancelled by an operator\", \"time\": \"2020-01-15 12:00:31.636147Z\", \"worker\": \"host:19622\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','echo cancelled','2020-01-15 12:00:31.594581'),
(6,'shell',NULL,NULL,0,'2118-08-09 12:00:31.721869',1,NULL,0x6B,0,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq job wait-for-signal early','2020-01-15 12:00:31.722031'),
(7,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"after\":true}}','rowq job parents --raw','2020-01-15 12:00:31.825902'),
(8,'shell',NULL,NULL,0,'2074-10-07 08:03:44.216007',2,NULL,NULL,NULL,NULL,NULL,'[{\"attempt\": 1, \"message\": \"exit status 1\", \"time\": \"2020-01-15 12:00:32.022666Z\", \"worker\": \"host:19647\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','echo attempt $ROWQ_ATTEMPT; [ \"$ERA\" = new ]','2020-01-15 12:00:31.891873'),
(9,'failed',NULL,NULL,0,'2020-01-15 12:00:32.115633',2,NULL,NULL,NULL,NULL,NULL,'[{\"attempt\": 1, \"message\": \"exit status 1\", \"queue\": \"shell\", \"time\": \"2020-01-15 12:00:32.274893Z\", \"worker\": \"host:19674\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','rowq step --backoff 1d..1d moved -- ./did moved ; [ \"$ERA\" = new ]','2020-01-15 12:00:32.115633'),
(10,'handled',NULL,NULL,0,'2020-01-15 12:00:32.351911',2,NULL,NULL,NULL,NULL,NULL,'[{\"attempt\": 1, \"message\": \"exit status 1\", \"queue\": \"shell\", \"time\": \"2020-01-15 12:00:32.519405Z\", \"worker\": \"host:19705\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','rowq step --backoff 1d..1d handled -- ./did handled ; [ \"$ERA\" = new ]','2020-01-15 12:00:32.351911'),
(11,'shell',NULL,NULL,0,'2020-01-15 12:00:32.605068',2,'2020-01-15 13:00:32.718227',0x64,0,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq step --backoff 1d..1d running -- ./did running ; [ \"$ERA\" = new ] || { kill -9 $PPID; sleep 9; }','2020-01-15 12:00:32.605068'),
(12,'shell',NULL,NULL,0,'2020-01-15 12:00:32.843664',1,NULL,0x64,1,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','echo deferred','2020-01-15 12:00:32.843664'),
(13,'shell',NULL,NULL,0,'2020-01-15 12:00:32.902301',2,NULL,0x77,NULL,'2020-01-15 12:00:33.039650',NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','echo window','2020-01-15 12:00:32.902301'),
(14,'shell',NULL,'é',0,'2020-01-15 12:00:33.184944',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq job wait-for-event opened; echo \" $ROWQ_PARTITION_KEY\"','2020-01-15 12:00:33.184944'),
(15,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','rowq step --backoff 1d..1d sleep-1 -- ./did sleep-1 ; rowq job sleep nap 1d; rowq step --backoff 1d..1d sleep-2 -- ./did sleep-2 ','2020-01-15 12:00:33.237795'),
(16,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','rowq step --backoff 1d..1d long-sleep-1 -- ./did long-sleep-1 ; rowq job sleep nap 36000d; rowq step --backoff 1d..1d long-sleep-2 -- ./did long-sleep-2 ','2020-01-15 12:00:33.515504'),
(17,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','rowq step --backoff 1d..1d signal-1 -- ./did signal-1 ; rowq job wait-for-signal go; echo; rowq step --backoff 1d..1d signal-2 -- ./did signal-2 ','2020-01-15 12:00:33.767990'),
(18,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','rowq step --backoff 1d..1d event-1 -- ./did event-1 ; rowq job wait-for-event paid; echo; rowq step --backoff 1d..1d event-2 -- ./did event-2 ','2020-01-15 12:00:34.026463'),
(19,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','rowq step --backoff 1d..1d timeout-1 -- ./did timeout-1 ; rowq job wait-for-event never --timeout 1d; echo $?; rowq step --backoff 1d..1d timeout-2 -- ./did timeout-2 ','2020-01-15 12:00:34.276195'),
(20,'shell',NULL,NULL,0,'2020-01-16 02:46:55.669584',1,NULL,NULL,NULL,NULL,NULL,'[{\"attempt\": 1, \"message\": \"step \\\"step-retry-2\\\" failed: exit status 1\", \"time\": \"2020-01-15 12:00:34.757825Z\", \"worker\": \"host:19982\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','rowq step --backoff 1d..1d step-retry-1 -- ./did step-retry-1 ; rowq step --backoff 1d..1d step-retry-2 -- ./did step-retry-2 old','2020-01-15 12:00:34.547163'),
(21,'shell',NULL,NULL,0,'2020-01-16 10:58:27.843639',1,NULL,NULL,NULL,NULL,NULL,'[{\"attempt\": 1, \"message\": \"step \\\"all/member-2 old\\\" failed: exit status 1\", \"time\": \"2020-01-15 12:00:34.993902Z\", \"worker\": \"host:20017\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','printf \'member-1\\nmember-2 old\\n\' | rowq step --each --backoff 1d..1d all -- sh -c \'./did $0\' ','2020-01-15 12:00:34.826453'),
(22,'shell',NULL,NULL,0,'2020-01-15 12:00:35.064129',2,NULL,NULL,NULL,'2020-01-15 12:00:35.189633',NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"group\":\"closed\"}}','echo early','2020-01-15 12:00:35.064129'),
(23,'shell',NULL,NULL,0,'2020-01-16 12:00:35.261793',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"group\":\"closed\"}}','echo late','2020-01-15 12:00:35.261999'),
(24,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"after\":true}}','rowq job parents --raw','2020-01-15 12:00:35.370760'),
(25,'paused',NULL,NULL,0,'2020-01-15 12:00:35.770604',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','echo resumed','2020-01-15 12:00:35.770604'),
(26,'shell',NULL,'r',0,'2020-01-15 13:00:36.626024',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','[ \"$ERA\" = new ] || echo snooze 1h pause=key >$ROWQ_OUTCOME','2020-01-15 12:00:36.480266'),
(27,'python','tasks.order',NULL,0,'2020-01-15 12:00:36.753709',2,NULL,NULL,NULL,'2020-01-15 12:00:37.807358',NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"name\":\"python-done\",\"amount\":\"12.50\",\"at\":\"2019-05-04T03:02:01Z\",\"naps\":false}','2020-01-15 12:00:36.753709'),
(28,'python','tasks.order',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','{\"name\":\"python-sleep\",\"amount\":\"12.50\",\"at\":\"2019-05-04T03:02:01Z\",\"naps\":true}','2020-01-15 12:00:36.755103'),
(29,'python','tasks.echo',NULL,0,'2020-01-16 12:00:36.756086',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"tenant\":\"zoë\",\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"text\":\"a\\\\b \'c\' 🙂\"}','2020-01-15 12:00:36.756211'),
(30,'python','tasks.echo',NULL,0,'2118-08-09 12:00:36.762238',1,NULL,0x7461736B732E6563686F3A70,0,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"text\":\"unique\"}','2020-01-15 12:00:36.762334'),
(31,'python','tasks.approve',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','{}','2020-01-15 12:00:36.763321'),
(32,'python','tasks.ship',NULL,0,'2020-01-16 05:36:24.346910',1,NULL,NULL,NULL,NULL,NULL,'[{\"attempt\": 1, \"message\": \"step \\\"ship\\\" failed with OSError: Traceback (most recent call last):\\n  File \\\"/srv/mariadb/tasks.py\\\", line 27, in did\\n    raise OSError(f\\\"{name} has failed\\\")\\nOSError: python-ship has failed\\n\", \"time\": \"2020-01-15 12:00:37.850640Z\", \"worker\": \"host:20225\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','{}','2020-01-15 12:00:36.764183'),
(33,'python','tasks.saga',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','{}','2020-01-15 12:00:36.765054'),
(34,'python','tasks.parent',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','{}','2020-01-15 12:00:36.765824'),
(35,'python','tasks.fragile',NULL,0,'2020-01-15 12:00:36.766623',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:37.956308','[{\"attempt\": 1, \"message\": \"the task raised OSError: Traceback (most recent call last):\\n  File \\\"/srv/mariadb/tasks.py\\\", line 90, in fragile\\n    raise OSError(f\\\"{name} has failed\\\")\\nOSError: old has failed\\n\", \"time\": \"2020-01-15 12:00:37.951165Z\", \"worker\": \"host:20225\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"name\":\"old\"}','2020-01-15 12:00:36.766623'),
(36,'python','tasks.fragile',NULL,0,'2020-01-16 12:00:36.767360',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"name\":\"new\"}','2020-01-15 12:00:36.767483'),
(37,'django','shop.tasks.welcome',NULL,0,'2020-01-15 12:00:36.779981',2,NULL,NULL,NULL,'2020-01-15 12:00:38.158298',NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"args\":[\"ada\"],\"kwargs\":{},\"priority\":0,\"run_after\":null,\"enqueued_at\":\"2020-01-15T12:00:36.768300+00:00\"}','2020-01-15 12:00:36.779981'),
(38,'django','shop.tasks.refuse',NULL,0,'2020-01-15 12:00:36.782424',1,NULL,NULL,NULL,NULL,'2020-01-15 12:00:38.170370','[{\"attempt\": 1, \"message\": \"the task raised ValueError: Traceback (most recent call last):\\n  File \\\"/srv/mariadb/shop/tasks.py\\\", line 19, in refuse\\n    raise ValueError(f\\\"not {name}\\\")\\nValueError: not eve\\n\", \"time\": \"2020-01-15 12:00:38.167960Z\", \"worker\": \"host:20226\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"args\":[\"eve\"],\"kwargs\":{},\"priority\":0,\"run_after\":null,\"enqueued_at\":\"2020-01-15T12:00:36.781629+00:00\"}','2020-01-15 12:00:36.782424'),
(39,'django','shop.tasks.welcome',NULL,0,'2020-01-16 12:00:36.667583',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"args\":[\"bob\"],\"kwargs\":{},\"priority\":0,\"run_after\":\"2020-01-16T12:00:36.667583+00:00\",\"enqueued_at\":\"2020-01-15T12:00:36.783753+00:00\"}','2020-01-15 12:00:36.784554'),
(40,'django','shop.tasks.clean',NULL,0,'2020-01-16 12:00:36.667583',1,NULL,0x73686F702E7461736B732E636C65616E3A612E6F7267,0,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"args\":[\"a.org\"],\"kwargs\":{},\"priority\":0,\"run_after\":\"2020-01-16T12:00:36.667583+00:00\",\"enqueued_at\":\"2020-01-15T12:00:36.785732+00:00\"}','2020-01-15 12:00:36.791781'),
(41,'django','shop.tasks.remind',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','{\"args\":[],\"kwargs\":{},\"priority\":0,\"run_after\":null,\"enqueued_at\":\"2020-01-15T12:00:36.793335+00:00\"}','2020-01-15 12:00:36.794235'),
(42,'python','tasks.echo',NULL,0,'2020-01-15 12:00:37.913736',2,NULL,NULL,NULL,'2020-01-15 12:00:37.965653',NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"text\":\"early\"}','2020-01-15 12:00:37.913736'),
(43,'python','tasks.echo',NULL,0,'2020-01-16 12:00:37.913305',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"text\":\"late\"}','2020-01-15 12:00:37.914071'),
(44,'python','rowq.on_death:tasks.fragile',NULL,0,'2020-01-15 12:00:37.958316',2,NULL,NULL,NULL,'2020-01-15 12:00:37.972844',NULL,NULL,'{\"rowq_death\":{\"id\":35,\"kind\":\"tasks.fragile\",\"queue\":\"python\",\"state\":\"dead\",\"attempt\":1,\"error\":\"the task raised OSError: Traceback (most recent call last):\\n  File \\\"/srv/mariadb/tasks.py\\\", line 90, in fragile\\n    raise OSError(f\\\"{name} has failed\\\")\\nOSError: old has failed\\n\"}}','{\"name\":\"old\"}','2020-01-15 12:00:37.958316');
CREATE TABLE `rowq_limit_usage` (
  `table_name` varchar(64) NOT NULL,
  `queue` varchar(255) NOT NULL,
  `key_hash` bigint(20) NOT NULL,
  `version` bigint(20) NOT NULL,
  `refilled_us` bigint(20) NOT NULL,
  `shares` text NOT NULL,
  `expires_us` bigint(20) NOT NULL,
  PRIMARY KEY (`table_name`,`queue`,`key_hash`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_limit_usage` VALUES
('rowq_jobs','python',0,3558579732403582287,0,'',0);
CREATE TABLE `rowq_limits` (
  `table_name` varchar(64) NOT NULL,
  `queue` varchar(255) NOT NULL,
  `per_partition_key` int(11) NOT NULL,
  `concurrency` bigint(20) DEFAULT NULL,
  `rate_jobs` bigint(20) DEFAULT NULL,
  `rate_period_ms` bigint(20) DEFAULT NULL,
  `burst` bigint(20) DEFAULT NULL,
  `declaration` text DEFAULT NULL,
  `changed_ms` bigint(20) NOT NULL DEFAULT 0,
  PRIMARY KEY (`table_name`,`queue`,`per_partition_key`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_limits` VALUES
('rowq_jobs','python',0,50,NULL,NULL,NULL,'2be6cc2297f03bd',1579089637559),
('rowq_jobs','shell',0,40,500,1000,600,NULL,1579089635948),
('rowq_jobs','tenants',1,2,NULL,NULL,NULL,NULL,1579089635996);
CREATE TABLE `rowq_maintenance_leases` (
  `table_name` varchar(64) NOT NULL,
  `id` varchar(64) NOT NULL,
  `profile` text NOT NULL,
  `renewed_ms` bigint(20) NOT NULL,
  PRIMARY KEY (`table_name`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
CREATE TABLE `rowq_migrations` (
  `schema_version` int(11) NOT NULL,
  `applied_at` datetime NOT NULL DEFAULT utc_timestamp(),
  `compatible_since` int(11) NOT NULL DEFAULT 1,
  PRIMARY KEY (`schema_version`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_migrations` VALUES
(1,'2020-01-15 12:00:30',1),
(2,'2020-01-15 12:00:30',1);
CREATE TABLE `rowq_pauses` (
  `table_name` varchar(64) NOT NULL,
  `queue` varchar(255) NOT NULL,
  `changed_ms` bigint(20) NOT NULL,
  `is_paused` int(11) NOT NULL DEFAULT 1,
  PRIMARY KEY (`table_name`,`queue`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_pauses` VALUES
('rowq_jobs','paused',1579089635688,1),
('rowq_jobs','resumed',1579089635894,0);
CREATE TABLE `rowq_promises` (
  `table_name` varchar(64) NOT NULL,
  `owner` varbinary(300) NOT NULL,
  `name` varbinary(300) NOT NULL,
  `state` int(11) NOT NULL,
  `value` mediumblob DEFAULT NULL,
  `changed_us` bigint(20) NOT NULL,
  `keep_ms` bigint(20) NOT NULL,
  `check_us` bigint(20) NOT NULL,
  `ordinal` bigint(20) NOT NULL,
  `job_group` varbinary(300) DEFAULT NULL,
  `queue` text DEFAULT NULL,
  `kind` text DEFAULT NULL,
  `dead_letter` text DEFAULT NULL,
  `incarnation` text DEFAULT NULL,
  `value_error` text DEFAULT NULL,
  `has_fixed_end` int(11) DEFAULT NULL,
  `call_type` text DEFAULT NULL,
  `call_name` text DEFAULT NULL,
  `call_key` text DEFAULT NULL,
  `call_use` bigint(20) DEFAULT NULL,
  `failed_attempts` bigint(20) DEFAULT NULL,
  `until_us` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`owner`,`name`,`table_name`),
  KEY `rowq_promises_job_group` (`job_group`,`state`,`ordinal`),
  KEY `rowq_promises_check_us` (`table_name`,`check_us`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_promises` VALUES
('rowq_jobs',0x6576656E743A6F70656E6564,'',1,0x73656E74206265666F7265,1579089633131580,604800000,1579694433131580,1579089633131582555,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x67726F75703A636C6F736564,'',1,NULL,1579089635312559,86400000,1579176035312560,1579089635064505645,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x67726F75703A6F70656E,'',0,NULL,1579089635428031,86400000,1579176035428032,1579089635428033398,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A31,'',1,0x6F6C6420646F6E650A,1579089630909347,3110400000000,4689489630909347,1579089630721173812,NULL,'shell',NULL,NULL,'6d530c5258729c7e',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3130,'',3,0x65786974207374617475732031,1579089632519577,3110400000000,4689489632519577,1579089632352320425,NULL,'shell',NULL,'handled','5dc7184e38f68664',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3131,'',0,NULL,1579089632605324,3110400000000,1579176032605324,1579089632605345867,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3132,'',0,NULL,1579089632843876,3110400000000,1579176032843876,1579089632843889805,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3133,'',1,0x77696E646F770A,1579089633039453,3110400000000,4689489633039453,1579089632902510758,NULL,'shell',NULL,NULL,'79945ece6f4b9742',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3134,'',0,NULL,1579089633185293,3110400000000,1579176033185293,1579089633185308046,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3135,'',0,NULL,1579089633238106,3110400000000,1579176033238106,1579089633238121023,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3136,'',0,NULL,1579089633515837,3110400000000,1579176033515837,1579089633515849825,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3137,'',0,NULL,1579089633768342,3110400000000,1579176033768342,1579089633768356141,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3138,'',0,NULL,1579089634026760,3110400000000,1579176034026760,1579089634026775033,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3139,'',0,NULL,1579089634276503,3110400000000,1579176034276503,1579089634276516272,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('letters',0x6A6F623A32,'',1,'',1579089635635184,3600000,1579093235635184,1579089635554701565,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A32,'',3,0x65786974207374617475732031,1579089631204341,3110400000000,4689489631204341,1579089630980330481,NULL,'shell',NULL,NULL,'2035ed0ff58fc1cb',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3230,'',0,NULL,1579089634547451,3110400000000,1579176034547451,1579089634547464282,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3231,'',0,NULL,1579089634826811,3110400000000,1579176034826811,1579089634826832620,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3232,'',1,0x6561726C790A,1579089635189411,3110400000000,4689489635189411,1579089635065382762,0x636C6F736564,'shell',NULL,NULL,'48e290f4d41908c7',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3233,'',0,NULL,1579089635263170,3110400000000,1579176035263170,1579089635263184624,0x636C6F736564,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3234,'',0,NULL,1579089635372471,3110400000000,1579176035372471,1579089635372487276,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3235,'',0,NULL,1579089635770900,3110400000000,1579176035770900,1579089635770915357,NULL,'paused',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3236,'',0,NULL,1579089636480561,3110400000000,1579176036480561,1579089636480582028,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3237,'',1,0x7B226E6F7465223A226F6C6420707974686F6E2D646F6E65222C22616D6F756E74223A2231322E3530222C226174223A22323031392D30352D30345430333A30323A30315A227D,1579089637807027,3110400000000,4689489637807027,1579089636753983204,NULL,'python','tasks.order',NULL,'68b37a425876952b',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3238,'',0,NULL,1579089636755287,3110400000000,1579176036755287,1579089636755300828,NULL,'python','tasks.order',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3239,'',0,NULL,1579089636756403,3110400000000,1579176036756403,1579089636756415827,NULL,'python','tasks.echo',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A33,'',3,0x69747320706172656E74206A6F6220322069732064656164,1579089631217979,3110400000000,4689489631217979,1579089631035471453,NULL,'shell',NULL,NULL,'6b7af32eef733761',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3330,'',0,NULL,1579089636762525,3110400000000,1579176036762525,1579089636762536678,NULL,'python','tasks.echo',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3331,'',0,NULL,1579089636763458,3110400000000,1579176036763458,1579089636763471815,NULL,'python','tasks.approve',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3332,'',0,NULL,1579089636764357,3110400000000,1579176036764357,1579089636764369251,NULL,'python','tasks.ship',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3333,'',0,NULL,1579089636765190,3110400000000,1579176036765190,1579089636765203358,NULL,'python','tasks.saga',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3334,'',0,NULL,1579089636765973,3110400000000,1579176036765973,1579089636765985051,NULL,'python','tasks.parent',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3335,'',3,0x746865207461736B20726169736564204F534572726F723A2054726163656261636B20286D6F737420726563656E742063616C6C206C617374293A0A202046696C6520222F7372762F6D6172696164622F7461736B732E7079222C206C696E652039302C20696E2066726167696C650A202020207261697365204F534572726F722866227B6E616D657D20686173206661696C656422290A4F534572726F723A206F6C6420686173206661696C65640A,1579089637951836,3110400000000,4689489637951836,1579089636766764490,NULL,'python','tasks.fragile',NULL,'18a97c5416045e6a',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3336,'',0,NULL,1579089636767614,3110400000000,1579176036767614,1579089636767626668,NULL,'python','tasks.fragile',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3337,'',1,0x7B2261726773223A5B22616461225D2C226B7761726773223A7B7D2C227072696F72697479223A302C2272756E5F6166746572223A6E756C6C2C22656E7175657565645F6174223A22323032302D30312D31355431323A30303A33362E3736383330302B30303A3030222C22737461727465645F6174223A22323032302D30312D31355431323A30303A33382E3135363131342B30303A3030222C226B696E64223A2273686F702E7461736B732E77656C636F6D65222C227175657565223A22646A616E676F222C22617474656D707473223A312C226C6173745F617474656D707465645F6174223A22323032302D30312D31355431323A30303A33382E3135363131342B30303A3030222C22776F726B6572223A22686F73743A3230323935222C22726F77715F76616C7565223A2257656C636F6D652C20616461222C2266696E69736865645F6174223A22323032302D30312D31355431323A30303A33382E3135373033382B30303A3030227D,1579089638158001,3110400000000,4689489638158001,1579089636780344946,NULL,'django','shop.tasks.welcome',NULL,'643999b5c63f5e1a',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3338,'',3,0x746865207461736B207261697365642056616C75654572726F723A2054726163656261636B20286D6F737420726563656E742063616C6C206C617374293A0A202046696C6520222F7372762F6D6172696164622F73686F702F7461736B732E7079222C206C696E652031392C20696E207265667573650A2020202072616973652056616C75654572726F722866226E6F74207B6E616D657D22290A56616C75654572726F723A206E6F74206576650A,1579089638169923,3110400000000,4689489638169923,1579089636782713209,NULL,'django','shop.tasks.refuse',NULL,'2c58e429aa525257',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3339,'',0,NULL,1579089636784772,3110400000000,1579176036784772,1579089636784782275,NULL,'django','shop.tasks.welcome',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A34,'',6,0x65787069726564206265666F72652069742073746172746564,1579089631379134,3110400000000,4689489631379134,1579089631285045781,NULL,'shell',NULL,NULL,'319b7d86c249513e',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3430,'',0,NULL,1579089636792048,3110400000000,1579176036792048,1579089636792059848,NULL,'django','shop.tasks.clean',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3431,'',0,NULL,1579089636794507,3110400000000,1579176036794507,1579089636794519769,NULL,'django','shop.tasks.remind',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3432,'',1,0x5B226561726C79222C6E756C6C5D,1579089637965452,3110400000000,4689489637965452,1579089637914237411,NULL,'python','tasks.echo',NULL,'2d78d589430a3cc2',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3433,'',0,NULL,1579089637914257,3110400000000,1579176037914257,1579089637914263063,NULL,'python','tasks.echo',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A35,'',4,0x63616E63656C6C656420627920616E206F70657261746F72,1579089631636147,3110400000000,4689489631636147,1579089631594904003,NULL,'shell',NULL,NULL,'7be2efc8f123fbb0',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A36,'',0,NULL,1579089631722247,3110400000000,1579176031722247,1579089631722261892,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A37,'',0,NULL,1579089631827476,3110400000000,1579176031827476,1579089631827489397,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A38,'',0,NULL,1579089631892208,3110400000000,1579176031892208,1579089631892282433,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A39,'',3,0x65786974207374617475732031,1579089632275061,3110400000000,4689489632275061,1579089632115989885,NULL,'shell',NULL,'failed','3dae0de4befcab89',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x7369676E616C3A6561726C790A36,0x376561373363353466323534343236623A6D303A30313666613931332D396131662D376336302D383962362D316666343264386563396632,1,0x756E72656164,1579089631775788,0,1579694431775788,1579089631775760381,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x73746570733A31,0x366435333063353235383732396337653A6A303A,1,0x6F6C6420646F6E650A,1579089630904756,0,1579093230904756,1579089630904669915,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','done',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A31,0x656E64,1,NULL,1579089630909420,0,1579093230909420,1579089630909416137,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3130,0x356463373138346533386636383636343A64303A,1,0x68616E646C6564,1579089632519664,0,1579093232519664,1579089632515345498,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3130,0x356463373138346533386636383636343A6A303A,1,0x6F6C642068616E646C65640A,1579089632515419,0,1579093232515419,1579089632515345497,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','handled',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3131,0x353133393634656161336631663432363A6A303A,1,0x6F6C642072756E6E696E670A,1579089632776303,0,1579093232776303,1579089632776220697,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','running',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3135,0x366366346364643837666562623965633A6A303A,1,0x6F6C6420736C6565702D310A,1579089633411662,0,1579093233411662,1579089633411579853,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','sleep-1',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3135,0x366366346364643837666562623965633A6A313A,1,NULL,1579089633442276,0,1579093233442276,1579089633442228750,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176033442189),
('rowq_jobs',0x73746570733A3136,0x356363376665383231323332653239633A6A303A,1,0x6F6C64206C6F6E672D736C6565702D310A,1579089633669464,0,1579093233669464,1579089633669386419,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','long-sleep-1',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3136,0x356363376665383231323332653239633A6A313A,1,NULL,1579089633701035,0,1579093233701035,1579089633700993158,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,4689489633700956),
('rowq_jobs',0x73746570733A3137,0x363831343563663062396132306537343A6A303A,1,0x6F6C64207369676E616C2D310A,1579089633918994,0,1579093233918994,1579089633918889126,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','signal-1',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3137,0x363831343563663062396132306537343A6A313A,0,NULL,1579089633949965,0,1579093233949965,1579089633949894625,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'m','go',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3138,0x353965393739313939653232383533333A6A303A,1,0x6F6C64206576656E742D310A,1579089634173843,0,1579093234173843,1579089634173769220,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','event-1',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3138,0x353965393739313939653232383533333A6A313A,0,NULL,1579089634210482,0,1579093234210482,1579089634210448493,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'e','paid',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3139,0x333262306664333066653861306339613A6A303A,1,0x6F6C642074696D656F75742D310A,1579089634435958,0,1579093234435958,1579089634435857252,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','timeout-1',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3139,0x333262306664333066653861306339613A6A313A,0,NULL,1579089634466102,0,1579093234466102,1579089634466065096,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'e','never',NULL,1,NULL,1579176034465306),
('rowq_jobs',0x73746570733A32,0x323033356564306666353866633163623A6A303A,1,0x6F6C6420646561640A,1579089631199529,0,1579093231199529,1579089631199443904,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','dead',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3230,0x313533343663633836653530353033363A6A303A,1,0x6F6C6420737465702D72657472792D310A,1579089634714179,0,1579093234714179,1579089634714092394,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','step-retry-1',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3230,0x313533343663633836653530353033363A6A313A,0,0x65786974207374617475732031006572726F72007B226F7574707574223A226F6C6420737465702D72657472792D325C6E222C22737461747573223A317D00,1579089634752812,0,1579093234752812,1579089634752774356,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','step-retry-2',NULL,1,1,1579142815665579),
('rowq_jobs',0x73746570733A3231,0x356134303432386263613061613663353A6A303A,1,0x6D656D6265722D31006D656D6265722D32206F6C6400,1579089634982313,0,1579093234982313,1579089634982283297,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'p','all',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3231,0x356134303432386263613061613663353A6A303A6D656D6265722D31,1,0x6F6C64206D656D6265722D310A,1579089634988758,0,1579093234988758,1579089634988722225,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'p','all',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3231,0x356134303432386263613061613663353A6A303A6D656D6265722D32206F6C64,0,0x65786974207374617475732031006572726F72007B226F7574707574223A226F6C64206D656D6265722D325C6E222C22737461747573223A317D00,1579089634987619,0,1579093234987619,1579089634987580538,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'p','all',NULL,1,1,1579172307839373),
('rowq_jobs',0x73746570733A3237,0x363862333761343235383736393532623A6A303A,1,0x7B226E6F7465223A226F6C6420707974686F6E2D646F6E65222C22616D6F756E74223A2231322E3530222C226174223A22323031392D30352D30345430333A30323A30315A227D,1579089637804845,0,1579093237804845,1579089637804680183,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','pay',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3237,0x656E64,1,NULL,1579089637807111,0,1579093237807111,1579089637807106962,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3238,0x6433366537636265656336666135643A6A303A,1,0x7B226E6F7465223A226F6C6420707974686F6E2D736C656570222C22616D6F756E74223A2231322E3530222C226174223A22323031392D30352D30345430333A30323A30315A227D,1579089637818819,0,1579093237818819,1579089637818734160,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','pay',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3238,0x6433366537636265656336666135643A6A313A,1,NULL,1579089637820003,0,1579093237820003,1579089637819973917,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176037819951),
('rowq_jobs',0x73746570733A3331,0x373866623266326234313338646631613A6A303A,1,0x226F6C6420707974686F6E2D61736B22,1579089637832024,0,1579093237832024,1579089637831939992,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','ask',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3331,0x373866623266326234313338646631613A6A313A,0,NULL,1579089637833538,0,1579093237833538,1579089637833508004,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'m','go',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3332,0x356165396437633432653739656136613A6A303A,1,0x226F6C6420707974686F6E2D7061636B22,1579089637844985,0,1579093237844985,1579089637844862575,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','pack',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3332,0x356165396437633432653739656136613A6A313A,0,0x707974686F6E2D7368697020686173206661696C6564004F534572726F72006E756C6C0054726163656261636B20286D6F737420726563656E742063616C6C206C617374293A0A202046696C6520222F7372762F6D6172696164622F7461736B732E7079222C206C696E652032372C20696E206469640A202020207261697365204F534572726F722866227B6E616D657D20686173206661696C656422290A4F534572726F723A20707974686F6E2D7368697020686173206661696C65640A,1579089637848747,0,1579093237848747,1579089637848713662,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','ship',NULL,1,1,1579152984346243),
('rowq_jobs',0x73746570733A3333,0x353164333630633536373963366261313A6A303A,3,0x6F6C6420707974686F6E2D636861726765006465636C696E6564007B22636F6465223A35317D0054726163656261636B20286D6F737420726563656E742063616C6C206C617374293A0A202046696C6520222F7372762F6D6172696164622F7461736B732E7079222C206C696E652033362C20696E206465636C696E650A20202020726169736520726F77712E537465704661696C656428226465636C696E6564222C20646964286E616D65292C207B22636F6465223A2035317D290A726F77712E537465704661696C65643A206465636C696E65643A206F6C6420707974686F6E2D6368617267650A,1579089637863237,0,1579093237863237,1579089637863148288,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','charge',NULL,1,1,NULL),
('rowq_jobs',0x73746570733A3333,0x353164333630633536373963366261313A6A313A,1,NULL,1579089637866790,0,1579093237866790,1579089637866759196,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176037866736),
('rowq_jobs',0x73746570733A3334,0x356462643533656532383630396666643A6A303A,1,0x5B34322C34335D,1579089637917719,0,1579093237917719,1579089637917636494,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','push',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3334,0x356462643533656532383630396666643A6A313A,0,NULL,1579089637936560,0,1579093237936560,1579089637936523148,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'a','42,43',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3431,0x313732313665643231336262356533303A6A303A,1,0x226F6C6420646A616E676F2D666972737422,1579089638209088,0,1579093238209088,1579089638209013474,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','first',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3431,0x313732313665643231336262356533303A6A313A,1,NULL,1579089638210107,0,1579093238210107,1579089638210082501,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176038210063),
('rowq_jobs',0x73746570733A39,0x336461653064653462656663616238393A64303A,1,0x6661696C6564,1579089632275133,0,1579093232275133,1579089632270846531,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A39,0x336461653064653462656663616238393A6A303A,1,0x6F6C64206D6F7665640A,1579089632270953,0,1579093232270953,1579089632270846530,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','moved',NULL,1,NULL,NULL);
CREATE TABLE `rowq_rules` (
  `table_name` varchar(64) NOT NULL,
  `partition_key` varbinary(1020) NOT NULL,
  `subject` varchar(16) NOT NULL,
  `queue` varbinary(255) NOT NULL,
  `changed_ms` bigint(20) NOT NULL,
  `since_ms` bigint(20) NOT NULL,
  `until_ms` bigint(20) NOT NULL,
  `concurrency` bigint(20) DEFAULT NULL,
  `rate_jobs` bigint(20) DEFAULT NULL,
  `rate_period_ms` bigint(20) DEFAULT NULL,
  `burst` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`table_name`,`partition_key`,`subject`,`queue`),
  KEY `rowq_rules_changed_ms` (`table_name`,`changed_ms`),
  KEY `rowq_rules_until_ms` (`table_name`,`until_ms`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_rules` VALUES
('rowq_jobs','','pause',0x656E646564,1579089636303,1579089636303,1579176036303,NULL,NULL,NULL,NULL),
('rowq_jobs','','version','',1579089636631,0,0,NULL,NULL,NULL,NULL),
('rowq_jobs',0x676F6C64,'limit',0x74656E616E7473,1579089636387,1579089636387,253402300799000,9,7,60000,NULL),
('rowq_jobs',0x72,'change','',1579089636631,1579089636632,1579089636632,NULL,NULL,NULL,NULL),
('rowq_jobs',0x72,'handler_pause',0x7368656C6C,1579089636630,1579089636630,1579093236627,NULL,NULL,NULL,NULL),
('rowq_jobs',0x7A6FC3AB,'pause','',1579089636258,1579089636258,253402300799000,NULL,NULL,NULL,NULL);
CREATE TABLE `rowq_schedules` (
  `table_name` varchar(64) NOT NULL,
  `name` varchar(200) NOT NULL,
  `revision` bigint(20) NOT NULL,
  `next_ms` bigint(20) DEFAULT NULL,
  `definition` text NOT NULL,
  `payload` mediumblob NOT NULL,
  `last_ms` bigint(20) DEFAULT NULL,
  `last_job` text DEFAULT NULL,
  `skipped_ms` bigint(20) DEFAULT NULL,
  `error` text DEFAULT NULL,
  `progress` text DEFAULT NULL,
  `declaration` text DEFAULT NULL,
  `is_retired` int(11) NOT NULL DEFAULT 0,
  PRIMARY KEY (`table_name`,`name`),
  KEY `rowq_schedules_next` (`table_name`,`next_ms`,`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_schedules` VALUES
('rowq_jobs','django-yearly',1579089638089000,1609480800000,'{\"cron\":\"@yearly\",\"kind\":\"shop.tasks.report\",\"max_missed\":100,\"missed\":\"one\",\"overlap\":\"allow\",\"priority\":0,\"queue\":\"django\",\"time_zone\":\"America/Chicago\"}',0x7B2261726773223A5B22646A616E676F2D796561726C79225D2C226B7761726773223A7B7D2C227072696F72697479223A302C2272756E5F6166746572223A6E756C6C7D,NULL,NULL,NULL,NULL,NULL,'1749220d0876ab0b',0),
('rowq_jobs','paused',1579089636171001,NULL,'{\"every_ms\":3600000,\"max_missed\":100,\"missed\":\"one\",\"overlap\":\"allow\",\"queue\":\"shell\",\"time_zone\":\"UTC\"}',0x2E2F646964202224524F57515F5343484544554C452D24524F57515F4B494E4422,NULL,NULL,NULL,NULL,'0 0 0 0 1579093200000 1579093200000 1579093200000',NULL,0),
('rowq_jobs','python-yearly',1579089637563000,1609459200000,'{\"cron\":\"@yearly\",\"kind\":\"tasks.report\",\"max_missed\":100,\"missed\":\"one\",\"overlap\":\"allow\",\"queue\":\"python\",\"time_zone\":\"UTC\"}',0x7B227469746C65223A22707974686F6E2D796561726C79227D,NULL,NULL,NULL,NULL,NULL,'5f59ae923355cd6e',0),
('rowq_jobs','yearly',1579089636127000,1583049600000,'{\"cron\":\"0 9 1 3 *\",\"headers\":{\"a\":\"b\"},\"kind\":\"report\",\"max_missed\":100,\"missed\":\"one\",\"overlap\":\"allow\",\"queue\":\"shell\",\"time_zone\":\"Europe/Berlin\"}',0x2E2F646964202224524F57515F5343484544554C452D24524F57515F4B494E4422,NULL,NULL,NULL,NULL,NULL,NULL,0);
CREATE TABLE `rowq_sweeps` (
  `table_name` varchar(64) NOT NULL,
  `swept_us` bigint(20) NOT NULL,
  `next_version` bigint(20) NOT NULL,
  PRIMARY KEY (`table_name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_sweeps` VALUES
('rowq_jobs',1579089636604753,9223372036854775807);
CREATE TABLE `rowq_tables` (
  `table_name` varchar(64) NOT NULL,
  `claim` text NOT NULL,
  `lock_key` text DEFAULT NULL,
  `job_order` text DEFAULT NULL,
  PRIMARY KEY (`table_name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_tables` VALUES
('rowq_jobs','lease',NULL,NULL);
CREATE TABLE `rowq_unique_windows` (
  `table_name` varchar(64) NOT NULL,
  `queue` varbinary(255) NOT NULL,
  `unique_key` varbinary(255) NOT NULL,
  `job_id` varbinary(767) DEFAULT NULL,
  `end_us` bigint(20) NOT NULL DEFAULT 0,
  PRIMARY KEY (`unique_key`,`queue`,`table_name`),
  KEY `rowq_unique_windows_end_us` (`end_us`),
  KEY `rowq_unique_windows_job_id` (`job_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_unique_windows` VALUES
('rowq_jobs',0x7368656C6C,0x77,0x3133,1605009632902456);
CREATE TABLE `rowq_waits` (
  `table_name` varchar(64) NOT NULL,
  `job_id` varbinary(300) NOT NULL,
  `owner` varbinary(300) NOT NULL,
  `relation` int(11) NOT NULL,
  `version` bigint(20) NOT NULL,
  `ordinal` bigint(20) NOT NULL,
  `until_us` bigint(20) DEFAULT NULL,
  `due_us` bigint(20) NOT NULL,
  `check_us` bigint(20) NOT NULL,
  `job_incarnation` text DEFAULT NULL,
  `awaited_incarnation` text DEFAULT NULL,
  PRIMARY KEY (`job_id`,`owner`,`relation`,`table_name`),
  KEY `rowq_waits_owner` (`owner`),
  KEY `rowq_waits_version` (`table_name`,`version`),
  KEY `rowq_waits_check_us` (`table_name`,`check_us`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_waits` VALUES
('rowq_jobs',0x3135,0x736C6565703A6E6170,0,1579089633448285769,0,1579176033442189,0,1579176033442189,'6cf4cdd87febb9ec',NULL),
('rowq_jobs',0x3136,0x736C6565703A6E6170,0,1579089633707296505,0,4689489633700956,0,4689489633700956,'5cc7fe821232e29c',NULL),
('rowq_jobs',0x3137,0x7369676E616C3A676F0A3137,0,1579089633955890915,0,NULL,0,253402300799000000,'68145cf0b9a20e74',NULL),
('rowq_jobs',0x3138,0x6576656E743A70616964,0,1579089634216095872,0,NULL,0,253402300799000000,'59e979199e228533',NULL),
('rowq_jobs',0x3139,0x6576656E743A6E65766572,0,1579089634471953361,0,1579176034465306,0,1579176034465306,'32b0fd30fe8a0c9a',NULL),
('rowq_jobs',0x3234,0x67726F75703A636C6F736564,1,1579089635372511141,1,NULL,1579089635370342,253402300799000000,NULL,NULL),
('rowq_jobs',0x3238,0x736C6565703A6E6170,0,1579089637822526032,0,1579176037819951,0,1579176037819951,'d36e7cbeec6fa5d',NULL),
('rowq_jobs',0x33,0x6A6F623A32,1,1579089631035493003,1,NULL,1579089631033455,253402300799000000,NULL,'2035ed0ff58fc1cb'),
('rowq_jobs',0x3331,0x7369676E616C3A676F0A3331,0,1579089637835563716,0,NULL,0,253402300799000000,'78fb2f2b4138df1a',NULL),
('rowq_jobs',0x3333,0x736C6565703A6E6170,0,1579089637872773783,0,1579176037866736,0,1579176037866736,'51d360c5679c6ba1',NULL),
('rowq_jobs',0x3334,0x6A6F623A3432,0,1579089637938925958,1579089637914237411,NULL,0,253402300799000000,'5dbd53ee28609ffd','2d78d589430a3cc2'),
('rowq_jobs',0x3334,0x6A6F623A3433,0,1579089637938925958,1579089637914263063,NULL,0,253402300799000000,'5dbd53ee28609ffd','7d98d9f288cf30af'),
('rowq_jobs',0x3431,0x736C6565703A6E6170,0,1579089638212113181,0,1579176038210063,0,1579176038210063,'17216ed213bb5e30',NULL),
('rowq_jobs',0x37,0x6A6F623A36,1,1579089631827511575,1,NULL,1579089631825495,253402300799000000,NULL,'7ea73c54f254426b');
CREATE TABLE `rowq_wakeups` (
  `table_name` varchar(64) NOT NULL,
  `due_us` bigint(20) NOT NULL,
  `id` varchar(64) NOT NULL,
  `subjects` blob NOT NULL,
  PRIMARY KEY (`table_name`,`due_us`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
CREATE TABLE `rowq_workers` (
  `table_name` varchar(64) NOT NULL,
  `id` varchar(64) NOT NULL,
  `name` text NOT NULL,
  `version` text NOT NULL,
  `status` longtext NOT NULL,
  `heartbeat_ms` bigint(20) NOT NULL,
  PRIMARY KEY (`table_name`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_workers` VALUES
('rowq_jobs','016fa913-9dc6-7e20-8ea7-1e83bafb97e4','host:19736','1.0.0-rc.2','{\"age_ms\":7,\"schema_version\":2,\"stopping\":false,\"subscriptions\":[{\"has_keys\":true,\"queue\":\"shell\",\"workers\":1}]}',1579089632719);
